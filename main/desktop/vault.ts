import { readFile, rm } from 'node:fs/promises'
import { z } from 'zod'
import { ProblemError } from '../../contract/api/problem.ts'
import type { Protection } from '../bridge/contract.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import { writePrivately } from './private-file.ts'
import { keyOf, open, seal, Sealed, type SealingKey } from './seal.ts'

/** What of Electron's safeStorage this needs: the asynchronous half, for the other one goes with Electron 46. */
export interface Keyring {
  isAvailable(): Promise<boolean>
  /** Who keeps the key; Linux only. */
  backend(): string
  encrypt(text: string): Promise<Buffer>
  decrypt(data: Buffer): Promise<string>
}

const Kept = z.discriminatedUnion('by', [
  z.strictObject({ by: z.literal('keyring'), data: z.base64() }),
  z.strictObject({ by: z.literal('passphrase'), sealed: Sealed }),
])
const Secrets = z.record(z.string(), z.string())

/** Without a key ring Chromium writes with a key that everybody knows, and calls that encryption. */
const isProtected = async (keyring: Keyring, platform: NodeJS.Platform) =>
  (await keyring.isAvailable()) &&
  (platform !== 'linux' || !['basic_text', 'unknown'].includes(keyring.backend()))

/**
 * Sign-ins from one start of the app to the next, in one private file: by the system's key ring, else under a passphrase,
 * else not at all. Reads are from memory; writes follow one after the other.
 */
export class Vault {
  readonly #file: string
  readonly #keyring: Keyring | undefined
  #secrets = new Map<string, string>()
  #key: SealingKey | undefined
  #locked: Sealed | undefined
  #saving: Promise<void> = Promise.resolve()

  private constructor(file: string, keyring: Keyring | undefined) {
    this.#file = file
    this.#keyring = keyring
  }

  static async open(file: string, keyring: Keyring, platform = process.platform): Promise<Vault> {
    const vault = new Vault(file, (await isProtected(keyring, platform)) ? keyring : undefined)
    const text = await readFile(file, 'utf8').catch(() => '')
    const kept = Kept.safeParse(parseJson(text)).data
    if (kept?.by === 'passphrase') vault.#locked = kept.sealed
    // A key ring that was reset cannot open what it kept: one signs in again.
    if (kept?.by === 'keyring' && vault.#keyring)
      vault.#take(await keyring.decrypt(Buffer.from(kept.data, 'base64')).catch(() => '{}'))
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

  /** Resolves when the file holds all that was set. */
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

  /** From now on the file is sealed by this passphrase. What it held under a forgotten one is gone. */
  async protect(passphrase: string): Promise<void> {
    this.#key = await keyOf(passphrase)
    this.#locked = undefined
    this.#saveSoon()
    await this.#saving
  }

  /** Nothing is left on the disk; who is signed in stays so until the app ends. */
  async forget(): Promise<void> {
    this.#key = undefined
    this.#locked = undefined
    this.#saving = this.#saving.then(() => rm(this.#file, { force: true }))
    await this.#saving
  }

  /** What was set while it was locked is newer than what it held. */
  #take(text: string): void {
    const held = Secrets.safeParse(parseJson(text)).data ?? {}
    this.#secrets = new Map([...Object.entries(held), ...this.#secrets])
  }

  #saveSoon(): void {
    if (this.protection === 'none' || this.#locked) return
    this.#saving = this.#saving.then(() => this.#save()).catch(() => undefined)
  }

  async #save(): Promise<void> {
    const text = JSON.stringify(Object.fromEntries(this.#secrets))
    const kept: z.infer<typeof Kept> | undefined = this.#key
      ? { by: 'passphrase', sealed: seal(text, this.#key) }
      : this.#keyring && { by: 'keyring', data: (await this.#keyring.encrypt(text)).toString('base64') }
    if (kept) await writePrivately(this.#file, JSON.stringify(kept))
  }
}

/** The page's side of it: it sees how sign-ins are kept, never one of them. */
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
      throw new ProblemError('bad_credentials', 'this is not the passphrase', {
        hint: 'Try again, or go on without: you sign in anew then.',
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
