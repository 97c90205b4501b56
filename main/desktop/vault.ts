import { readFile, rm } from 'node:fs/promises'
import { z } from 'zod'
import { ProblemError } from '../../contract/api/problem.ts'
import type { Protection } from '../bridge/contract.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import type { Report } from './failures.ts'
import { writePrivately } from './private-file.ts'
import { keyOf, open, seal, Sealed, type SealingKey } from './seal.ts'

/** The system's keyring, through Electron's safeStorage. */
export interface Keyring {
  isAvailable(): Promise<boolean>
  /** The name of the key storage backend (Linux only). */
  backend(): string
  encrypt(text: string): Promise<Buffer>
  decrypt(data: Buffer): Promise<string>
}

const VaultFile = z.discriminatedUnion('by', [
  z.strictObject({ by: z.literal('keyring'), data: z.base64() }),
  z.strictObject({ by: z.literal('passphrase'), sealed: Sealed }),
])
const Secrets = z.record(z.string(), z.string())

/** Without a keyring, Chromium encrypts with a publicly known key. */
const isProtected = async (keyring: Keyring, platform: NodeJS.Platform) =>
  (await keyring.isAvailable()) &&
  (platform !== 'linux' || !['basic_text', 'unknown'].includes(keyring.backend()))

/**
 * Stores login tokens in one private file, encrypted by the system keyring or with a passphrase. With neither, tokens stay
 * in memory. Reads come from memory, and writes are serialised.
 */
export class Vault {
  readonly #file: string
  readonly #keyring: Keyring | undefined
  readonly #report: Report
  #secrets = new Map<string, string>()
  #key: SealingKey | undefined
  #locked: Sealed | undefined
  #saving: Promise<void> = Promise.resolve()

  private constructor(file: string, keyring: Keyring | undefined, report: Report) {
    this.#report = report
    this.#file = file
    this.#keyring = keyring
  }

  static async open(
    file: string,
    keyring: Keyring,
    platform = process.platform,
    report: Report = () => undefined,
  ): Promise<Vault> {
    const vault = new Vault(file, (await isProtected(keyring, platform)) ? keyring : undefined, report)
    const unreadable = (error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        report('Your saved logins could not be read. Log in again.', error)
      return ''
    }
    const text = await readFile(file, 'utf8').catch(unreadable)
    const stored = VaultFile.safeParse(parseJson(text)).data
    if (stored?.by === 'passphrase') vault.#locked = stored.sealed
    // A keyring that was reset cannot decrypt the file, so the user logs in again.
    if (stored?.by === 'keyring' && vault.#keyring)
      vault.#take(await keyring.decrypt(Buffer.from(stored.data, 'base64')).catch(unreadable))
    return vault
  }

  get protection(): Protection {
    if (this.#locked) return 'locked'
    if (this.#key) return 'passphrase'
    return this.#keyring ? 'keyring' : 'none'
  }

  get(name: string): string | undefined {
    return this.#secrets.get(name)
  }
  set(name: string, secret: string): void {
    this.#secrets.set(name, secret)
    this.#saveSoon()
  }
  delete(name: string): void {
    if (this.#secrets.delete(name)) this.#saveSoon()
  }

  /** Resolves when all changes are written. */
  saved(): Promise<void> {
    return this.#saving
  }

  async unlock(passphrase: string): Promise<boolean> {
    if (!this.#locked) return true
    const key = await keyOf(passphrase, Buffer.from(this.#locked.salt, 'base64'))
    const text = open(this.#locked, key)
    if (text === undefined) return false
    this.#locked = undefined
    this.#key = key
    this.#take(text)
    return true
  }

  /** Encrypts the file with this passphrase. Tokens stored under a forgotten passphrase are lost. */
  async protect(passphrase: string): Promise<void> {
    this.#key = await keyOf(passphrase)
    this.#locked = undefined
    this.#saveSoon()
    await this.#saving
  }

  /** Deletes the file. Current logins last until the app exits. */
  async forget(): Promise<void> {
    this.#key = undefined
    this.#locked = undefined
    this.#saving = this.#saving.then(() => rm(this.#file, { force: true }))
    await this.#saving
  }

  /** Tokens set while the vault was locked are newer than the stored ones. */
  #take(text: string): void {
    const held = Secrets.safeParse(parseJson(text)).data ?? {}
    this.#secrets = new Map([...Object.entries(held), ...this.#secrets])
  }

  #saveSoon(): void {
    if (this.protection === 'none' || this.#locked) return
    this.#saving = this.#saving
      .then(() => this.#save())
      .catch((error: unknown) =>
        this.#report('Your login could not be saved. It lasts until you quit the app.', error),
      )
  }

  async #save(): Promise<void> {
    const text = JSON.stringify(Object.fromEntries(this.#secrets))
    const stored: z.infer<typeof VaultFile> | undefined = this.#key
      ? { by: 'passphrase', sealed: seal(text, this.#key) }
      : this.#keyring && { by: 'keyring', data: (await this.#keyring.encrypt(text)).toString('base64') }
    if (stored) await writePrivately(this.#file, JSON.stringify(stored))
  }
}

/** Returns the bridge handlers for the vault. The page sees how tokens are protected, never a token. */
export function vaultHandlers(vault: Vault): HandlersOf<'vault'> {
  const state = () => ({ protection: vault.protection })
  return {
    'vault.state': async () => state(),
    'vault.protect': async ({ passphrase }) => {
      await vault.protect(passphrase)
      return state()
    },
    'vault.unlock': async ({ passphrase }) => {
      if (await vault.unlock(passphrase)) return state()
      throw new ProblemError('bad_credentials', 'Incorrect passphrase.', {
        hint: 'Try again, or continue without it and log in again.',
      })
    },
    'vault.forget': async () => {
      await vault.forget()
      return state()
    },
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
