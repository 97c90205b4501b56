import { priorityClasses } from '../../contract/index.ts'
import { before, type Entry, nextInLine, type Turn } from './lanes.ts'

/** After waiting this long, a workload may go ahead of the fair-share order. */
const longWaitMs = 12 * 3600_000
/** After waiting this long, a workload is treated as one priority level higher. */
export const liftAfterMs = 48 * 3600_000
/** Aging requires this multiple of the median wait, so that fair share still decides in an overloaded cluster. */
const timesUsual = 1.5

export const waitedLong = ({ waitingSince }: Entry, now: number): boolean => now - waitingSince >= longWaitMs

/**
 * Returns whether capacity or quota was held for a workload after a long wait. It then stays first until it starts.
 * Otherwise changing fair shares would starve a large gang.
 */
export const isNextInLine = (entry: Entry, now: number): boolean =>
  entry.storedReason?.code === nextInLine && waitedLong(entry, now)

/**
 * Lets some workloads go first within their priority, regardless of fair share: those that are next in line, then the
 * one that has waited longest, if that is clearly longer than usual. Only one goes first at a time.
 */
export class Aging {
  /** Stays empty unless a workload has waited long, which keeps the check in every turn cheap. */
  readonly #byPriority: Turn[][] = []
  readonly #now: number

  constructor(turns: readonly Turn[], now: number) {
    this.#now = now
    const long = turns.filter(({ head }) => waitedLong(head, now))
    if (!long.length) return
    const waited = ({ head }: Turn) => now - head.waitingSince
    const usual = Float64Array.from(turns, waited).sort()[(turns.length - 1) >> 1] ?? 0
    const isNext = ({ head }: Turn) => Number(isNextInLine(head, now))
    const aged = long
      .filter((turn) => isNext(turn) || waited(turn) >= timesUsual * usual)
      .sort((a, b) => isNext(b) - isNext(a) || waited(b) - waited(a) || (before(a.head, b.head) ? -1 : 1))
    for (let level = 0; level <= priorityClasses.length; level++) this.#byPriority.push([])
    for (const turn of aged)
      this.#byPriority[turn.lane.level + Number(waited(turn) >= liftAfterMs)]?.push(turn)
  }

  first(level: number): Turn | undefined {
    return this.#byPriority[level]?.[0]
  }

  /**
   * After the longest-waiting workload has had its turn, the others return to fair-share order. A workload that was next in
   * line does not count, or a series of those could starve the longest-waiting one.
   */
  hadTurn(turn: Turn): void {
    if (!this.#byPriority.length) return
    const aged = this.#byPriority.find((all) => all[0] === turn)
    if (aged && !isNextInLine(turn.head, this.#now)) aged.length = 0
    else this.remove(turn)
  }

  remove(turn: Turn): void {
    if (!this.#byPriority.length) return
    for (const aged of this.#byPriority) if (aged.includes(turn)) aged.splice(aged.indexOf(turn), 1)
  }
}
