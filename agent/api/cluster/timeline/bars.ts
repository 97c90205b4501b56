import type { Period } from '../../../state/quotas/gpu-allocations.ts'
import type { ShownAllocation } from './allocations.ts'

/** One attempt on one GPU, or several merged ones. Times are in ms. */
export interface Bar {
  start: number
  end: number
  attempts: number
  /** One of the attempts, if all belong to the same job. */
  source: ShownAllocation | undefined
  /** The GPU time by user. Null stands for usage that the reader may not see. */
  readonly usage: Map<string | null, number>
}

/**
 * The bars of one GPU. Once there are more than `columns`, the attempts that are shorter than a column are merged by the
 * column of their start. Attempts can arrive in any order, and take the memory of at most three bars per column.
 */
export class BarRow {
  readonly #period: Period
  readonly #columns: number
  readonly #columnMs: number
  readonly #merged = new Map<number, Bar>()
  readonly #single: Bar[] = []
  #isCrowded = false

  constructor(period: Period, columns: number) {
    this.#period = period
    this.#columns = columns
    this.#columnMs = (period.end - period.start) / columns
  }

  /** Adds an attempt, which used `gpuMs` of this GPU within the period. */
  add(source: ShownAllocation, user: string | null, gpuMs: number): void {
    this.#put({ start: source.start, end: source.end, attempts: 1, source, usage: new Map([[user, gpuMs]]) })
    if (this.#isCrowded || this.#single.length <= this.#columns) return
    this.#isCrowded = true
    for (const bar of this.#single.splice(0)) this.#put(bar)
  }

  bars(): Bar[] {
    return [...this.#single, ...this.#merged.values()].sort((a, b) => a.start - b.start)
  }

  #put(bar: Bar): void {
    const isShort = this.#isCrowded && !bar.source?.state && bar.end - bar.start < this.#columnMs
    // Shared GPUs and compute clusters can also have too many long attempts.
    if (!isShort && this.#single.length < 2 * this.#columns) return void this.#single.push(bar)
    // Columns count from 1970, so that panning does not regroup the attempts.
    const column = Math.floor(Math.max(bar.start, this.#period.start) / this.#columnMs)
    const into = this.#merged.get(column)
    if (!into) return void this.#merged.set(column, bar)
    into.start = Math.min(into.start, bar.start)
    into.end = Math.max(into.end, bar.end)
    into.attempts += bar.attempts
    if (into.source?.job.id !== bar.source?.job.id) into.source = undefined
    for (const [user, ms] of bar.usage) into.usage.set(user, (into.usage.get(user) ?? 0) + ms)
  }
}
