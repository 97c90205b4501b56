import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { ProblemError } from '../../contract/index.ts'
import { formatAddress, parseAddress } from '../net/host-port.ts'
import { writeFileDurably } from '../store/data-directory/files.ts'
import { hasCode, whenAbsent } from '../store/disk.ts'
import type { Log } from './tls.ts'

const overridesFile = 'peers.json'
const learnedFile = 'peers-learned.json'

const MemberKey = z.string().regex(/^[1-9][0-9]*$/, 'expected a member number')
const Address = z.string().refine((text) => parseAddress(text) !== undefined, 'expected HOST:PORT')
const Overrides = z.record(MemberKey, Address)
const Learned = z.record(MemberKey, z.array(Address).max(8))

export interface AddressBookOptions {
  /** The agent's data directory. */
  readonly data: string
  /** Returns each member's address from the replicated state. */
  readonly state: () => ReadonlyMap<number, string>
  readonly log: Log
}

/**
 * Tracks member addresses, in order of preference: set by an admin, announced by the member, and from the state. No
 * address is trusted, because the member must still authenticate with its certificate.
 */
export class AddressBook {
  readonly #options: AddressBookOptions
  readonly #learned: Map<number, readonly string[]>
  /** Addresses reported by other members. They are tried last and are not saved. */
  readonly #hints = new Map<number, readonly string[]>()
  readonly #listeners = new Set<(member: number) => void>()
  #overrides: ReadonlyMap<number, string> = new Map()
  #overridesStamp = ''
  #saving: Promise<void> = Promise.resolve()
  #dirty = false

  private constructor(options: AddressBookOptions, learned: Map<number, readonly string[]>) {
    this.#options = options
    this.#learned = learned
  }

  static async open(options: AddressBookOptions): Promise<AddressBook> {
    const found = await read(join(options.data, learnedFile), Learned).catch((error: unknown) => {
      // These addresses are only hints, and are learned again from the next connection.
      options.log.warn({ error: String(error) }, 'cannot read the saved peer addresses; discarding them')
    })
    const book = new AddressBook(options, byMember(found))
    await book.#refresh()
    return book
  }

  /** Saves the peer addresses that a host receives when it joins, before it has any state. */
  static async seed(data: string, peers: readonly { member: number; address: string }[]): Promise<void> {
    const learned = Object.fromEntries(peers.map(({ member, address }) => [member, [address]]))
    await writeFileDurably(join(data, learnedFile), JSON.stringify(learned, null, 2) + '\n')
  }

  /** Returns the addresses to try for a member, best first. */
  async of(member: number): Promise<string[]> {
    await this.#refresh()
    const all = [
      this.#overrides.get(member),
      ...(this.#learned.get(member) ?? []),
      this.#options.state().get(member),
      ...(this.#hints.get(member) ?? []),
    ]
    return [...new Set(all.filter((address) => address !== undefined))]
  }

  /**
   * Records an authenticated member's announced address and source address. The source helps if the announcement is
   * outdated, for example after the host's IP address changed.
   */
  learn(member: number, announced: string, from?: string): void {
    const port = parseAddress(announced)?.port
    if (port === undefined) return
    const seen = from === undefined ? [] : [formatAddress(from.replace(/^::ffff:/, ''), port)]
    const known = this.#learned.get(member) ?? []
    // A host with several addresses may alternate between them, which is not a change.
    if (known[0] === announced && seen.every((address) => known.includes(address))) return
    const addresses = [...new Set([announced, ...seen, ...known])].slice(0, 4)
    this.#learned.set(member, addresses)
    this.#save()
    for (const listener of this.#listeners) listener(member)
  }

  /**
   * Returns the addresses that this agent learned from their members or from an admin, to share with others. A follower
   * contacts only the leader, so the leader needs the admin's addresses to find a member that starts late.
   */
  learned(): Iterable<[number, string]> {
    const announced = [...this.#learned].flatMap(([member, [address]]): [number, string][] =>
      address ? [[member, address]] : [],
    )
    return [...announced, ...this.#overrides]
  }

  /**
   * Records an address at which another member reached this one. This lets the cluster reconnect after all hosts have
   * moved.
   */
  hint(member: number, address: string): void {
    const hints = this.#hints.get(member) ?? []
    const known = [...hints, ...(this.#learned.get(member) ?? []), this.#options.state().get(member)]
    // Members repeat their hints every second, so ignore known addresses.
    if (!parseAddress(address) || known.includes(address)) return
    this.#hints.set(member, [address, ...hints].slice(0, 3))
    for (const listener of this.#listeners) listener(member)
  }

  /** Calls the listener when a member has a new address to try. */
  onLearned(listener: (member: number) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Resolves when all learned addresses are on disk. */
  async saved(): Promise<void> {
    await this.#saving
  }

  /** Writes are serialized. Changes during a write are batched into the next one. */
  #save(): void {
    if (this.#dirty) return
    this.#dirty = true
    this.#saving = this.#saving.then(async () => {
      this.#dirty = false
      const text = JSON.stringify(Object.fromEntries(this.#learned), null, 2) + '\n'
      await writeFileDurably(join(this.#options.data, learnedFile), text).catch((error: unknown) => {
        this.#options.log.warn({ error: String(error) }, 'failed to save peer addresses')
      })
    })
  }

  /** Reloads the overrides before each connection, because `submarine agent set-peer` can change them at any time. */
  async #refresh(): Promise<void> {
    const path = join(this.#options.data, overridesFile)
    try {
      const stamp = await stampOf(path)
      if (stamp === this.#overridesStamp) return
      this.#overridesStamp = stamp
      this.#overrides = byMember(await read(path, Overrides))
    } catch (error) {
      this.#options.log.warn({ error: String(error) }, `cannot read ${path}; using its previous contents`)
    }
  }
}

/** Sets the address that this agent tries first for a member, or clears it if `address` is undefined. */
export async function setPeer(data: string, member: number, address: string | undefined): Promise<void> {
  if (!Number.isSafeInteger(member) || member < 1)
    throw new ProblemError('invalid_request', `Invalid member number: ${member}.`)
  if (address !== undefined && !parseAddress(address))
    throw new ProblemError('invalid_request', `Invalid address ${address}: expected HOST:PORT.`)
  const path = join(data, overridesFile)
  const overrides = byMember(await read(path, Overrides))
  if (address === undefined) overrides.delete(member)
  else overrides.set(member, address)
  await writeFileDurably(path, JSON.stringify(Object.fromEntries(overrides), null, 2) + '\n')
}

async function read<T>(path: string, schema: z.ZodType<T>): Promise<T | undefined> {
  try {
    return schema.parse(JSON.parse(await readFile(path, 'utf8')))
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined
    throw new Error(`${path}: ${error instanceof z.ZodError ? z.prettifyError(error) : String(error)}`, {
      cause: error,
    })
  }
}

const byMember = <T>(record: Record<string, T> | undefined | void): Map<number, T> =>
  new Map(Object.entries(record ?? {}).map(([member, value]) => [Number(member), value]))

/** Includes the inode, so that a replaced file is detected even if its modification time is the same. */
async function stampOf(path: string): Promise<string> {
  const found = await stat(path).catch(whenAbsent)
  return found ? `${found.ino}:${found.mtimeMs}:${found.size}` : ''
}
