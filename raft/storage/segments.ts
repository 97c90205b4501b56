import type { Disk, KvOp } from './disk.ts'
import { readWhole, writeDurably } from './disk-files.ts'
import { decodeBatch, encodeBatch, encodeSegment, seal, segmentKey } from './records.ts'
import { REJOIN, StoreError, type Segment } from './store.ts'
import type { LogTail } from '../core/tail.ts'
import { entryBytes, type Entry, type Index, type Term } from '../core/types.ts'

const FOLDER = 'segments'

/**
 * The older part of the log, in the immutable files `segments/<first>-<last>.seg`. A file is part of the log while the
 * database has a record of it. Only those records are in memory.
 */
export class SegmentFiles {
  readonly #disk: Disk
  #list: readonly Segment[]

  constructor(disk: Disk, list: readonly Segment[]) {
    this.#disk = disk
    this.#list = list
  }

  /** Removes files left by a crash. Returns the newest segment whose file is lost. */
  static async tidy(disk: Disk, list: readonly Segment[]): Promise<Segment | undefined> {
    const files = new Set((await disk.list(FOLDER)).map((name) => `${FOLDER}/${name}`))
    const lost = list.filter((segment) => !files.delete(fileOf(segment)))
    for (const name of files) await disk.remove(name)
    return lost.at(-1)
  }

  get firstIndex(): Index | undefined {
    return this.#list[0]?.first
  }

  at(index: Index): Segment | undefined {
    const segment = this.#list[this.#countUpTo(index - 1)]
    return segment && segment.first <= index ? segment : undefined
  }

  term(index: Index): Term | undefined {
    const oldest = this.#list[0]
    return oldest?.first === index + 1 ? oldest.prevTerm : this.at(index)?.term
  }

  /** Returns the size of the segments that have entries after `index`. */
  bytesAfter(index: Index): number {
    return this.#end - (this.#list[this.#countUpTo(index)]?.offset ?? this.#end)
  }

  /** Copies the tail's entries up to `to` into durable files, which are not part of the log until `add`. */
  async write(tail: LogTail, to: Index, maxBytes: number): Promise<Segment[]> {
    const written: Segment[] = []
    let offset = this.#end
    for (let first = tail.firstIndex; first <= to;) {
      const term = tail.term(first) as Term
      const prevTerm = tail.term(first - 1) as Term
      const entries = tail.slice(first, to + 1, maxBytes).filter((e) => e.term === term)
      const bytes = entries.reduce((sum, e) => sum + entryBytes(e), 0)
      const segment = { first, last: first + entries.length - 1, term, prevTerm, offset, bytes }
      await writeDurably(this.#disk, fileOf(segment), [encodeBatch(entries)])
      written.push(segment)
      offset += bytes
      first += entries.length
    }
    return written
  }

  add(segments: readonly Segment[]): void {
    this.#list = [...this.#list, ...segments]
  }

  /** Takes the segments that end at or before `to` out of the log. Delete their records first, then their files. */
  drop(to: Index): readonly Segment[] {
    const dropped = this.#list.slice(0, this.#countUpTo(to))
    this.#list = this.#list.slice(dropped.length)
    return dropped
  }

  async remove(segments: readonly Segment[]): Promise<void> {
    for (const segment of segments) await this.#disk.remove(fileOf(segment))
  }

  async read(segment: Segment): Promise<Entry[]> {
    const where = `${this.#disk.where}/${fileOf(segment)}`
    const file = await readWhole(this.#disk, fileOf(segment)).catch((cause: unknown) => {
      if ((cause as { code?: unknown }).code === 'ENOENT')
        throw new StoreError('corrupt', `${where} is lost. ${REJOIN}`, { cause })
      throw new StoreError('io', `${where} cannot be read: ${String(cause)}`, { cause })
    })
    const entries = seal.open(file, where, decodeBatch)
    const { first, last, term } = segment
    if (
      entries.length !== last - first + 1 ||
      entries.some((e, i) => e.index !== first + i || e.term !== term)
    )
      throw new StoreError('corrupt', `${where} holds other entries than its name says. ${REJOIN}`)
    return entries
  }

  get #end(): number {
    const newest = this.#list.at(-1)
    return newest ? newest.offset + newest.bytes : 0
  }

  #countUpTo(index: Index): number {
    return bisect(0, this.#list.length, (at) => (this.#list[at] as Segment).last > index)
  }
}

const fileOf = ({ first, last }: Segment): string => `${FOLDER}/${first}-${last}.seg`

export function putSegment(segment: Segment): KvOp {
  return { type: 'put', key: segmentKey(segment.first), value: encodeSegment(segment) }
}

export function deleteSegment({ first }: Segment): KvOp {
  return { type: 'del', key: segmentKey(first) }
}

/** Returns the first integer in [from, to) that passes, or `to`. All integers after that one must pass too. */
export function bisect(from: number, to: number, passes: (at: number) => boolean): number {
  let lo = from
  for (let hi = to; lo < hi;) {
    const middle = Math.floor((lo + hi) / 2)
    if (passes(middle)) hi = middle
    else lo = middle + 1
  }
  return lo
}
