import { appendFile, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Lane } from '../disk.ts'

/** Returns the digests that a node leases, or undefined if it does not tell. */
export type AskNode = (node: string) => Promise<ReadonlySet<string> | undefined>

/** A line is `BLOB` or `BLOB KEY`. The lease lasts as long as its node leases the last digest of the line. */
const blobOf = (line: string) => line.split(' ')[0] ?? ''
const keyOf = (line: string) => line.split(' ').at(-1) ?? ''

class NodeLeases {
  lines = new Set<string>()
  sinceRenewal = new Set<string>()
  /** Whether the node has answered since this agent started. Until then, lines may be missing. */
  hasAnswered = false
}

/**
 * The leases that other nodes hold on this one, in one file for each node. A node takes one by sending or checking a
 * blob, and releases it by no longer listing it. So no message about a release can get lost.
 * The files are not flushed, because a node's first answer replaces what a power cut has lost.
 */
export class PeerLeases {
  readonly #directory: string
  readonly #nodes = new Map<string, NodeLeases>()
  readonly #lane = new Lane()
  #blobs = new Set<string>()

  private constructor(directory: string) {
    this.#directory = directory
  }

  static async open(directory: string): Promise<PeerLeases> {
    const leases = new PeerLeases(directory)
    await mkdir(directory, { recursive: true, mode: 0o700 })
    for (const name of await readdir(directory)) {
      const text = await readFile(path.join(directory, name), 'latin1')
      leases.#of(decodeURIComponent(name)).lines = new Set(text.split('\n').filter(Boolean))
    }
    leases.#index()
    return leases
  }

  has(sha256: string): boolean {
    return this.#blobs.has(sha256)
  }

  get isEmpty(): boolean {
    return !this.#blobs.size
  }

  /** Takes effect at once, and resolves when it would outlast a restart. A repair's `key` is the digest of its item. */
  take(node: string, sha256: string, key = sha256): Promise<void> {
    const { lines, sinceRenewal } = this.#of(node)
    const line = key === sha256 ? sha256 : `${sha256} ${key}`
    const isNew = !lines.has(line)
    for (const set of [lines, sinceRenewal]) set.add(line)
    this.#blobs.add(sha256)
    return this.#write(node, async (file) => isNew && appendFile(file, `${line}\n`, { mode: 0o600 }))
  }

  /**
   * Asks the nodes for their leases, and returns the digests that they have released. A silent node keeps its leases
   * until it is no longer among `members`. It must not run during a sweep.
   */
  async renew(members: readonly string[], ask: AskNode): Promise<Set<string>> {
    const nodes = new Set([...members, ...this.#nodes.keys()])
    const answerOf = async (node: string) => (members.includes(node) ? ask(node) : new Set<string>())
    await Promise.all(Array.from(nodes, (node) => this.#renewNode(node, answerOf)))
    const before = this.#blobs
    this.#index()
    return before.difference(this.#blobs)
  }

  async #renewNode(node: string, ask: AskNode): Promise<void> {
    const leases = this.#of(node)
    if (leases.hasAnswered && !leases.lines.size) return
    leases.sinceRenewal = new Set()
    const leased = await ask(node)
    if (!leased) return
    const before = leases.lines
    const remaining = before.values().filter((line) => leased.has(keyOf(line)))
    leases.lines = new Set([...remaining, ...leases.sinceRenewal, ...(leases.hasAnswered ? [] : leased)])
    leases.hasAnswered = true
    if (!before.symmetricDifference(leases.lines).size) return
    await this.#write(node, async (file) => {
      if (!leases.lines.size) return rm(file, { force: true })
      await writeFile(`${file}.new`, [...leases.lines, ''].join('\n'), { mode: 0o600 })
      await rename(`${file}.new`, file)
    })
  }

  /** Resolves when all files are written. */
  idle(): Promise<void> {
    return this.#lane.run(() => Promise.resolve())
  }

  #of(node: string): NodeLeases {
    const leases = this.#nodes.get(node) ?? new NodeLeases()
    this.#nodes.set(node, leases)
    return leases
  }

  #index(): void {
    this.#blobs = new Set(this.#nodes.values().flatMap(({ lines }) => lines.values().map(blobOf)))
  }

  /** Errors are ignored, because a full disk must still take the manifest of a deletion. */
  async #write(node: string, work: (file: string) => Promise<unknown>): Promise<void> {
    const file = path.join(this.#directory, encodeURIComponent(node))
    await this.#lane.run(() => work(file)).catch(() => undefined)
  }
}
