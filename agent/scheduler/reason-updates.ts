import type { StoredReason } from '../../contract/index.ts'
import { sameMessage } from '../../contract/messages/catalog.ts'
import type { Command } from '../state/commands.ts'
import { isNextInLine } from './aging.ts'
import { causeOf, type Entry, type Lane, shortage } from './lanes.ts'
import { type Blocked, lacksRoom, type Why, why } from './pending-reasons.ts'

/**
 * Why things wait: of `all` whose sentence is not as it stood, of those whose `cause` changed, or of nothing. Sentences
 * name figures and take time to make.
 */
export type Tell = 'all' | 'cause' | 'nothing'

/** Where a cause changes for thousands, so many are told at once: the next pass tells of others. */
const mostTold = 150
/**
 * Each GPU that comes free and is kept for the first turns `no_room` into `behind` for all others, and its start turns it
 * back, an entry of the log each; so with `over_quota` for a team at its limit. Where more wait than this, that is told
 * only with `all`.
 */
const longQueue = 50

/** What a pass says of those who go on waiting. */
export class ReasonUpdates {
  readonly wait: { workload: string; reason: StoredReason }[] = []
  /** How many were made, told or not. */
  sentences = 0
  readonly #what: Tell
  readonly #now: number
  readonly #isLong: boolean
  /** Who became next in line in this pass. */
  readonly #lined = new Set<Entry>()

  constructor(what: Tell, now: number, waiting: number) {
    this.#what = what
    this.#now = now
    this.#isLong = waiting > longQueue
  }

  /** It is next in line from now on. Later passes count on that being told, so it is a command of the plan. */
  lineUp({ entry, verdict }: Blocked): Command[] {
    if (this.#lined.has(entry) || isNextInLine(entry, this.#now)) return []
    const { workload } = entry
    this.#lined.add(entry)
    const told = this.wait.findIndex((one) => one.workload === workload.id)
    if (told >= 0) this.wait.splice(told, 1)
    return [{ type: 'workload.wait', id: workload.id, reason: why.nextInLine(verdict).reason(workload) }]
  }

  tell(entry: Entry, cause: Why): void {
    if (this.#what === 'nothing' || this.#isEnough) return
    const stays = isNextInLine(entry, this.#now) && (lacksRoom(cause) || cause.code === 'over_quota')
    const verdict = stays ? why.nextInLine(cause) : cause
    const isNew = entry.told?.code !== verdict.code
    const isUrgent = this.#isLong ? causeOf(entry.told) !== causeOf(verdict) : isNew
    if ((!isUrgent && this.#what === 'cause') || this.#lined.has(entry)) return
    this.sentences++
    const reason = verdict.reason(entry.workload)
    if (isNew || !sameMessage(entry.told?.text, reason.text))
      this.wait.push({ workload: entry.workload.id, reason })
  }

  /** From a place in a lane on, the first who may have to be told this; past its end where there is none. */
  nextToTell({ causes, others }: Lane, from: number, verdict: Why): number {
    if (this.#what === 'nothing' || this.#isEnough) return causes.length
    if (this.#what === 'all' || !this.#isLong) return from
    const cause = causeOf(verdict)
    let at = cause === shortage && !others ? causes.length : from
    while (at < causes.length && causes[at] === cause) at++
    return at
  }

  /** Whichever shortage keeps them waiting, none of the lane is told of it in this pass. */
  isQuiet({ others }: Lane): boolean {
    return this.#what === 'cause' && this.#isLong && !others
  }

  get #isEnough(): boolean {
    return this.#what === 'cause' && this.wait.length >= mostTold
  }
}
