import type { StoredReason } from '../../contract/index.ts'
import { sameMessage } from '../../contract/messages/catalog.ts'
import type { Command } from '../state/commands.ts'
import { isNextInLine } from './aging.ts'
import { causeOf, type Entry, type Lane, shortage } from './lanes.ts'
import { type Blocked, lacksRoom, type Verdict, verdicts } from './pending-reasons.ts'

/**
 * Which pending reasons a pass updates: `all` that changed, only those whose `cause` changed, or `nothing`. Building a
 * reason takes time.
 */
export type UpdateScope = 'all' | 'cause' | 'nothing'

/** Where a cause changes for thousands, so many are told at once: the next pass tells of others. */
const maxUpdates = 150
/**
 * Each GPU that comes free and is kept for the first turns `no_room` into `behind` for all others, and its start turns it
 * back, an entry of the log each; so with `over_quota` for a team at its limit. Where more wait than this, that is told
 * only with `all`.
 */
const longQueue = 50

/** Collects the pending reasons that a pass updates. */
export class ReasonUpdates {
  readonly wait: { workload: string; reason: StoredReason }[] = []
  /** How many were made, told or not. */
  sentences = 0
  readonly #what: UpdateScope
  readonly #now: number
  readonly #isLong: boolean
  /** Who became next in line in this pass. */
  readonly #lined = new Set<Entry>()

  constructor(what: UpdateScope, now: number, waiting: number) {
    this.#what = what
    this.#now = now
    this.#isLong = waiting > longQueue
  }

  /** It is next in line from now on. Later passes count on that being told, so it is a command of the plan. */
  lineUp({ entry, verdict }: Blocked): Command[] {
    if (this.#lined.has(entry) || isNextInLine(entry, this.#now)) return []
    const { workload } = entry
    this.#lined.add(entry)
    const at = this.wait.findIndex((one) => one.workload === workload.id)
    if (at >= 0) this.wait.splice(at, 1)
    return [{ type: 'workload.wait', id: workload.id, reason: verdicts.nextInLine(verdict).reason(workload) }]
  }

  update(entry: Entry, cause: Verdict): void {
    if (this.#what === 'nothing' || this.#isEnough) return
    const stays = isNextInLine(entry, this.#now) && (lacksRoom(cause) || cause.code === 'over_quota')
    const verdict = stays ? verdicts.nextInLine(cause) : cause
    const isNew = entry.storedReason?.code !== verdict.code
    const isUrgent = this.#isLong ? causeOf(entry.storedReason) !== causeOf(verdict) : isNew
    if ((!isUrgent && this.#what === 'cause') || this.#lined.has(entry)) return
    this.sentences++
    const reason = verdict.reason(entry.workload)
    if (isNew || !sameMessage(entry.storedReason?.text, reason.text))
      this.wait.push({ workload: entry.workload.id, reason })
  }

  /** From a place in a lane on, the first who may have to be told this; past its end where there is none. */
  nextToUpdate({ causes, others }: Lane, from: number, verdict: Verdict): number {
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
    return this.#what === 'cause' && this.wait.length >= maxUpdates
  }
}
