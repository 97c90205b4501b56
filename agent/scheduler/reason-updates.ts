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

/** The maximum number of updates in a `cause` pass. Later passes do the rest. */
const maxUpdates = 150
/**
 * In a longer queue, changes between shortage reasons are written only in an `all` pass. Otherwise each freed GPU would flip
 * every workload between `no_room` and `behind`, at one log entry each. The same applies to `over_quota`.
 */
const longQueue = 50

/** Collects the pending reasons that a pass updates. */
export class ReasonUpdates {
  readonly wait: { workload: string; reason: StoredReason }[] = []
  /** The number of reasons that were built, including unchanged ones. */
  sentences = 0
  readonly #what: UpdateScope
  readonly #now: number
  readonly #isLong: boolean
  /** The entries that became next in line in this pass. */
  readonly #lined = new Set<Entry>()

  constructor(what: UpdateScope, now: number, waiting: number) {
    this.#what = what
    this.#now = now
    this.#isLong = waiting > longQueue
  }

  /** Marks an entry as next in line. Later passes depend on this, so it is a command and not an optional update. */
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

  /** Returns the first index from `from` on whose reason may need an update, or the lane's length if there is none. */
  nextToUpdate({ causes, others }: Lane, from: number, verdict: Verdict): number {
    if (this.#what === 'nothing' || this.#isEnough) return causes.length
    if (this.#what === 'all' || !this.#isLong) return from
    const cause = causeOf(verdict)
    let at = cause === shortage && !others ? causes.length : from
    while (at < causes.length && causes[at] === cause) at++
    return at
  }

  /** Whether a shortage verdict would update no pending reason of the lane in this pass. */
  isQuiet({ others }: Lane): boolean {
    return this.#what === 'cause' && this.#isLong && !others
  }

  get #isEnough(): boolean {
    return this.#what === 'cause' && this.wait.length >= maxUpdates
  }
}
