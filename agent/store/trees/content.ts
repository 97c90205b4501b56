import { createHash } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { finished } from 'node:stream/promises'
import { largestPackedFile, type Part, partsOf, type TreeEntry } from '../../../contract/trees/entry.ts'
import { Damaged, type Range } from '../blobs.ts'
import type { Blobs } from '../store.ts'

/** Neighbouring files are neighbours in a pack, so one read serves many of them. */
const readAhead = 2 * 1024 ** 2
const mostWindows = 4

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

  /** Yields a file, or an inclusive range of it. A whole file is verified before its last chunk; throws Damaged. */
  async *read(entry: TreeEntry, range?: Range): AsyncGenerator<Buffer> {
    const { start, end } = range ?? { start: 0, end: entry.bytes - 1 }
    const chunks = this.#chunks(partsOf(entry), start, end + 1)
    // The blob store verifies a file that is a whole blob.
    const isUnverified = entry.parts !== undefined && start === 0 && end >= entry.bytes - 1
    if (!isUnverified) return yield* chunks
    const hash = createHash('sha256')
    let held: Buffer | undefined
    for await (const chunk of chunks) {
      hash.update(chunk)
      if (held) yield held
      held = chunk
    }
    if (hash.digest('hex') !== entry.sha256) throw await this.#damaged(entry)
    if (held) yield held
  }

  async *#chunks(parts: readonly Part[], from: number, to: number): AsyncGenerator<Buffer, void> {
    let at = 0
    for (const [blob, offset, length] of parts) {
      const [start, end] = [offset + Math.max(0, from - at), offset + Math.min(length, to - at)]
      at += length
      if (start >= end) continue
      if (length <= largestPackedFile) yield await this.#packed(blob, start, end)
      else yield* (await this.#blobs.open(blob, this.#holders, { start, end: end - 1 })).body
    }
  }

  async #packed(blob: string, start: number, end: number): Promise<Buffer> {
    const known = this.#windows.find((one) => one.blob === blob && one.start <= start && end <= one.end)
    const window = known ?? this.#load(blob, start)
    this.#windows = [window, ...this.#windows.filter((one) => one !== window)].slice(0, mostWindows)
    return (await window.data).subarray(start - window.start, end - window.start)
  }

  #load(blob: string, start: number): Window {
    const end = start + readAhead
    const data = this.#blobs
      .open(blob, this.#holders, { start, end: end - 1 })
      .then(({ body }) => buffer(body))
    return { blob, start, end, data }
  }

  /** Reading a whole blob makes the node that has the corrupt replica repair it. */
  async #damaged(entry: TreeEntry): Promise<Damaged> {
    for (const blob of new Set(partsOf(entry).map(([blob]) => blob)))
      await this.#blobs
        .open(blob, this.#holders)
        .then(({ body }) => finished(body.resume()))
        .catch(() => undefined)
    return new Damaged('internal', `The stored content of ${entry.path} does not match its checksum.`, {
      hint: 'Try again. A corrupt replica is repaired from another node.',
    })
  }
}
