import { own } from './bytes.ts'
import { assertInvariant, entryBytes, type Entry, type EntryKind, type Index, type Term } from './types.ts'

/** Small entries share blocks. A buffer per entry would double the memory usage and fragment the heap. */
const BLOCK = 16 << 10
const SMALL = BLOCK / 8

interface Kept {
  readonly term: Term
  readonly kind: EntryKind
  /** The data is `block[from, to)`. It is never overwritten, so returned entries stay valid after a truncation. */
  readonly block: Uint8Array
  readonly from: number
  readonly to: number
  /** The total size of all earlier entries in bytes, including compacted ones. */
  readonly before: number
}

/** The retained log, held in memory so that the core can be synchronous. Compaction limits its size. */
export class LogTail {
  /** The entry before the first one: its term is still known. */
  #baseIndex: Index
  #baseTerm: Term
  #entries: Kept[] = []
  #total = 0
  /** Where the next small entry goes. */
  #block = Buffer.alloc(0)
  #used = 0

  constructor(baseIndex: Index, baseTerm: Term, entries: readonly Entry[] = []) {
    this.#baseIndex = baseIndex
    this.#baseTerm = baseTerm
    this.append(entries)
  }

  get firstIndex(): Index {
    return this.#baseIndex + 1
  }
  get lastIndex(): Index {
    return this.#baseIndex + this.#entries.length
  }
  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#baseTerm
  }

  term(index: Index): Term | undefined {
    if (index === this.#baseIndex) return this.#baseTerm
    return this.#entries[index - this.firstIndex]?.term
  }

  /** Returns the entries in [lo, hi) that fit into `maxBytes`. The first entry is always included. */
  slice(lo: Index, hi: Index, maxBytes: number): readonly Entry[] {
    assertInvariant(
      lo >= this.firstIndex && lo <= hi && hi <= this.lastIndex + 1,
      () => `[${lo}, ${hi}) is outside of the stored log [${this.firstIndex}, ${this.lastIndex}]`,
    )
    const entries: Entry[] = []
    for (let index = lo, bytes = 0; index < hi; index++) {
      const { term, kind, block, from, to } = this.#entries[index - this.firstIndex] as Kept
      const entry = { term, index, kind, data: block.subarray(from, to) }
      if ((bytes += entryBytes(entry)) > maxBytes && index > lo) break
      entries.push(entry)
    }
    return entries
  }

  append(entries: readonly Entry[]): void {
    const first = entries[0]
    if (!first) return
    const keep = first.index - this.firstIndex
    assertInvariant(
      keep >= 0 && keep <= this.#entries.length,
      () => `entry ${first.index} leaves a gap in the log`,
    )
    if (keep < this.#entries.length) {
      this.#total = (this.#entries[keep] as Kept).before
      this.#entries.length = keep
    }
    for (const e of entries) {
      assertInvariant(e.index === this.lastIndex + 1 && e.term >= this.lastTerm, 'entries out of order')
      this.#entries.push(this.#keep(e))
      this.#total += entryBytes(e)
    }
  }

  #keep({ term, kind, data }: Entry): Kept {
    const before = this.#total
    if (data.length > SMALL) return { term, kind, block: own(data), from: 0, to: data.length, before }
    if (this.#used + data.length > this.#block.length) {
      this.#block = Buffer.alloc(BLOCK)
      this.#used = 0
    }
    const from = this.#used
    this.#block.set(data, from)
    this.#used += data.length
    return { term, kind, block: this.#block, from, to: this.#used, before }
  }

  compact(to: Index): void {
    const term = this.term(to)
    assertInvariant(term !== undefined, () => `cannot compact to ${to}`)
    const drop = to - this.#baseIndex
    this.#entries = this.#entries.slice(drop)
    this.#baseIndex = to
    this.#baseTerm = term
  }

  bytesAfter(index: Index): number {
    if (index >= this.lastIndex) return 0
    return this.#total - (this.#entries[Math.max(0, index - this.#baseIndex)]?.before ?? this.#total)
  }
}
