import { hash } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { failedWith } from '../../../contract/index.ts'
import { largestPackedFile, partsOf, type TreeEntry } from '../../../contract/trees/entry.ts'
import { proven, type Range } from '../blobs/local-blobs.ts'
import { Damaged } from '../blobs/block-sums.ts'
import { blockBytes } from '../blobs/block-hash.ts'
import type { Blobs } from '../store.ts'

/** Neighbouring files are neighbours in a pack, so one read serves many of them. */
const readAhead = 2 * 1024 ** 2
/** Files of many syncs alternate between as many packs. Each of those gets a small window. */
const maxWindowBytes = 16 * 1024 ** 2
/** Uploads pack files of up to this many bytes. */
const largestShared = 8 * 1024 ** 2

interface Window {
  readonly blob: string
  readonly start: number
  readonly end: number
  readonly data: Promise<Buffer>
}

/** Reads the files of one tree, locally or from other nodes. It is fastest in the order of the manifest. */
export class TreeContent {
  readonly #blobs: Pick<Blobs, 'open'>
  readonly #holders: readonly string[]
  #windows: Window[] = []

  constructor(blobs: Pick<Blobs, 'open'>, holders: readonly string[]) {
    this.#blobs = blobs
    this.#holders = holders
  }

  /** Returns the nodes to ask first for the content of a file. */
  holdersOf(entry: TreeEntry): readonly string[] {
    return entry.holders ?? this.#holders
  }

  /** Yields a file, or an inclusive range of it. Throws Damaged if no replica has it intact. */
  async *read(entry: TreeEntry, range?: Range): AsyncGenerator<Buffer> {
    const { start, end } = range ?? { start: 0, end: entry.bytes - 1 }
    const chunks = this.#chunks(entry, start, end + 1)
    // The blob store verifies each part. The file's own digest also shows that they are the right parts.
    const digest = entry.parts && start === 0 && end >= entry.bytes - 1 && entry.sha256
    let at = start
    try {
      for await (const chunk of digest ? proven(digest, chunks) : chunks) {
        at += chunk.length
        yield chunk
      }
    } catch (error) {
      if (!failedWith(error, 'data_damaged')) throw error
      yield (await this.#fromDamagedPack(entry)).subarray(at, end + 1)
    }
  }

  /** Returns a small file that has at most one part, or else undefined. The caller must check the file's digest. */
  async readSmall(entry: TreeEntry): Promise<Buffer | undefined> {
    const [part, more] = partsOf(entry)
    if (more || entry.bytes > largestPackedFile) return undefined
    return part ? this.#packed(entry, part[0], part[1], part[1] + part[2]) : Buffer.alloc(0)
  }

  async *#chunks(entry: TreeEntry, from: number, to: number): AsyncGenerator<Buffer, void> {
    let at = 0
    for (const [blob, offset, length] of partsOf(entry)) {
      const start = offset + Math.max(0, from - at)
      const end = offset + Math.min(length, to - at)
      at += length
      if (start >= end) continue
      if (length <= largestPackedFile) yield await this.#packed(entry, blob, start, end)
      else yield* (await this.#blobs.open(blob, this.holdersOf(entry), { start, end: end - 1 })).body
    }
  }

  async #packed(entry: TreeEntry, blob: string, start: number, end: number): Promise<Buffer> {
    const known = this.#windows.find((one) => one.blob === blob && one.start <= start && end <= one.end)
    const window = known ?? this.#load(entry, blob, start, end)
    if (window !== this.#windows[0]) {
      let bytes = 0
      const fits = (one: Window) => (bytes += Math.max(blockBytes / 2, one.end - one.start)) <= maxWindowBytes
      this.#windows = [window, ...this.#windows.filter((one) => one !== window)].filter(fits)
    }
    return (await window.data).subarray(start - window.start, end - window.start)
  }

  #load(entry: TreeEntry, blob: string, start: number, needed: number): Window {
    const at = this.#windows.findIndex((one) => one.blob === blob && one.start <= start && start <= one.end)
    if (at >= 0) this.#windows.splice(at, 1)
    const isSequential = at === 0 || this.#windows.length < 2
    const end = Math.ceil((isSequential ? start + readAhead : needed) / blockBytes) * blockBytes
    const data = this.#blobs
      .open(blob, this.holdersOf(entry), { start, end: end - 1 })
      .then(async ({ body }) => Buffer.concat(await body.toArray()))
    return { blob, start, end, data }
  }

  /** The damage may have hit only another file in the same pack. */
  async #fromDamagedPack(entry: TreeEntry): Promise<Buffer> {
    const { path, bytes, sha256, parts = [] } = entry
    if (parts[0] && parts.length === 1 && bytes <= largestShared) {
      const [blob, start] = parts[0]
      const { body } = await this.#blobs.open(blob, this.holdersOf(entry), {
        start,
        end: start + bytes - 1,
        unverified: true,
      })
      const content = await buffer(body)
      if (hash('sha256', content) === sha256) return content
    }
    throw new Damaged(`The stored content of ${path}`)
  }
}
