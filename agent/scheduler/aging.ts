import { priorityClasses } from '../../contract/index.ts'
import { before, type Entry, nextInLine, type Turn } from './lanes.ts'

/** Who has waited so long may go before those whose turn it is by shares. */
const longWaitMs = 12 * 3600_000
/** Who has waited so long counts as one class higher. */
export const liftAfterMs = 48 * 3600_000
/** Where everybody waits long, more is asked for than there is, and shares decide. */
const timesUsual = 1.5

export const waitedLong = ({ waitingSince }: Entry, now: number): boolean => now - waitingSince >= longWaitMs

/**
 * It waited long, and then had room or quota kept: it stays first until it starts. Shares change while that room is emptied, not
 * least by what its own team runs there meanwhile, and a large gang would lose it to others again and again.
 */
export const isNextInLine = (entry: Entry, now: number): boolean =>
  entry.told?.code === nextInLine && waitedLong(entry, now)

/**
 * Who goes first in a class, whatever its owner has had: those that are next in line, then the one that has waited
 * longest, if that is clearly longer than usual. One at a time, so that what is due to others is hardly touched.
 */
export class Aging {
  /** Empty while nobody has waited long: every turn asks. */
  readonly #byPriority: Turn[][] = []
  readonly #now: number

  constructor(turns: readonly Turn[], now: number) {
    this.#now = now
    const long = turns.filter(({ head }) => waitedLong(head, now))
    if (!long.length) return
    const waited = ({ head }: Turn) => now - head.waitingSince
    const usual = Float64Array.from(turns, waited).sort()[(turns.length - 1) >> 1] ?? 0
    const isNext = ({ head }: Turn) => Number(isNextInLine(head, now))
    const elders = long
      .filter((turn) => isNext(turn) || waited(turn) >= timesUsual * usual)
      .sort((a, b) => isNext(b) - isNext(a) || waited(b) - waited(a) || (before(a.head, b.head) ? -1 : 1))
    for (let level = 0; level <= priorityClasses.length; level++) this.#byPriority.push([])
    for (const turn of elders)
      this.#byPriority[turn.lane.level + Number(waited(turn) >= liftAfterMs)]?.push(turn)
  }

  first(level: number): Turn | undefined {
    return this.#byPriority[level]?.[0]
  }

  /**
   * After the eldest, the others wait for their turn by shares. Not after one that was next in line: when that starts,
   * another would become so before the eldest was asked, and so on for days.
   */
  hadTurn(turn: Turn): void {
    if (!this.#byPriority.length) return
    const elders = this.#byPriority.find((all) => all[0] === turn)
    if (elders && !isNextInLine(turn.head, this.#now)) elders.length = 0
    else this.remove(turn)
  }

  /** The one after it takes its place. */
  remove(turn: Turn): void {
    if (!this.#byPriority.length) return
    for (const elders of this.#byPriority) if (elders.includes(turn)) elders.splice(elders.indexOf(turn), 1)
  }
}
