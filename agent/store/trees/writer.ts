import { hash, randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { type FileHandle, open, rm } from 'node:fs/promises'
import path from 'node:path'
import { Readable } from 'node:stream'
import { limits } from '../../../contract/index.ts'
import { type Part, partsOf, type TreeEntry } from '../../../contract/trees/entry.ts'
import { isBelow } from '../../../contract/trees/path.ts'
import { writeAll } from '../disk.ts'
import type { Lease } from '../store.ts'
import { rememberBlobs } from './manifest.ts'

const packBytes = 16 * 1024 ** 2
/** Entries wait in memory for the digest of their pack, up to about this many bytes. */
const waitingBytes = 2 * 1024 ** 2
const linesPerWrite = 500

/** Writes a manifest entry by entry, and collects the content of small files in packs. */
export class TreeWriter {
  files = 0
  bytes = 0
  /** One part in each blob that the written entries refer to. */
  readonly parts = new Map<string, Part>()
  readonly #blobs: Pick<Lease, 'put'>
  readonly #draft: string
  readonly #handle: FileHandle
  /** Directories that get an entry only if something inside them does. */
  #implied: TreeEntry[] = []
  #waiting: TreeEntry[] = []
  #pack = new Map<string, { content: Buffer; part: Part }>()
  #sizes = { pack: 0, waiting: 0 }
  #manifestBytes = 0
  /** One pack is stored while the next one fills. */
  #storing: Promise<void> | undefined

  private constructor(blobs: Pick<Lease, 'put'>, draft: string, handle: FileHandle) {
    this.#blobs = blobs
    this.#draft = draft
    this.#handle = handle
  }

  static async open(blobs: Pick<Lease, 'put'>, scratch: string): Promise<TreeWriter> {
    const draft = path.join(scratch, `${randomUUID()}.manifest`)
    return new TreeWriter(blobs, draft, await open(draft, 'wx', 0o600))
  }

  /** Whether the manifest has reached its size limit. */
  get isFull(): boolean {
    return this.#manifestBytes > limits.manifestBytes
  }

  /** Notes a directory that is written only if something inside it is. */
  imply(directory: TreeEntry): void {
    this.#leave(directory.path)
    this.#implied.push(directory)
  }

  /** Adds the next entry in tree order. A small file comes with its content, and other files are already stored. */
  async add(entry: TreeEntry, content?: Buffer): Promise<void> {
    this.#leave(entry.path)
    for (const one of [...this.#implied.splice(0), content ? this.#packed(entry, content) : entry]) {
      this.#waiting.push(one)
      this.#sizes.waiting += one.path.length + (one.target?.length ?? 0) + 256
    }
    if (entry.type === 'file') this.files++
    this.bytes += entry.bytes
    if (this.#sizes.pack >= packBytes || this.#sizes.waiting >= waitingBytes) await this.#flush()
  }

  /** Stores the manifest and returns its digest. */
  async finish(): Promise<string> {
    await this.#flush()
    await this.#storing
    const { sha256 } = await this.#blobs.put(createReadStream(this.#draft, { highWaterMark: 256 * 1024 }))
    rememberBlobs(sha256, this.files, this.parts)
    return sha256
  }

  async close(): Promise<void> {
    await this.#storing?.catch(() => undefined)
    await this.#handle.close()
    await rm(this.#draft, { force: true })
  }

  #leave(next: string): void {
    while (this.#implied.length && !isBelow(next, this.#implied.at(-1)?.path ?? '')) this.#implied.pop()
  }

  #packed(entry: TreeEntry, content: Buffer): TreeEntry {
    const sha256 = entry.sha256 ?? hash('sha256', content)
    if (!content.length) return { ...entry, sha256 }
    const known = this.#pack.get(sha256)
    const part: Part = known?.part ?? ['', this.#sizes.pack, content.length]
    if (!known) this.#sizes.pack += content.length
    this.#pack.set(sha256, { content, part })
    return { ...entry, sha256, parts: [part] }
  }

  async #flush(): Promise<void> {
    await this.#storing
    this.#storing = this.#store([...this.#pack.values()], this.#waiting)
    this.#storing.catch(() => undefined)
    this.#waiting = []
    this.#pack.clear()
    this.#sizes = { pack: 0, waiting: 0 }
  }

  async #store(packed: readonly { content: Buffer; part: Part }[], waiting: TreeEntry[]): Promise<void> {
    if (packed.length) {
      const { sha256 } = await this.#blobs.put(
        Readable.from([Buffer.concat(packed.map(({ content }) => content))]),
      )
      for (const { part } of packed) part[0] = sha256
    }
    while (waiting.length) {
      const entries = waiting.splice(0, linesPerWrite)
      for (const entry of entries) for (const part of partsOf(entry)) this.parts.set(part[0], part)
      const lines = Buffer.from(entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''))
      await writeAll(this.#handle, lines, null)
      this.#manifestBytes += lines.length
    }
  }
}
