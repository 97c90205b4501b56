import { ProblemError } from '../../contract/index.ts'
import type { Log } from '../daemon/log.ts'
import { every } from '../time/every.ts'
import type { Cluster } from './cluster.ts'

export interface ChoreOptions<Result> {
  readonly work: () => Promise<Result>
  /** The warning to log if the work rejects. The next run is the retry. */
  readonly failure: string
  /** Whether a ProblemError is normal and not logged, because it means a refused command or lost leadership. */
  readonly expectsRefusals?: boolean
  readonly everyMs?: number
  /** Starts runs on events. Returns a function that unsubscribes. */
  readonly subscribe?: (run: () => void) => () => void
  /** Returns the least time from the start of a run to the next, in ms. `result` is undefined after a failure. */
  readonly spacingMs?: (tookMs: number, result: Result | undefined) => number
  /** Is called instead of the work on a follower, to discard what this agent observed as the leader. */
  readonly reset?: () => void
}

export interface Chore {
  /** Runs the work now, unless this agent is a follower, or the last run is unfinished or too recent. Never rejects. */
  reconcile(): Promise<void>
  /** Ends the timer and the subscription. A run in progress continues. */
  stop(): void
}

/**
 * Repeats cluster-wide work while this agent is the leader, one run at a time. For work on single objects that follows
 * from the replicated state, write a `Controller`.
 */
export function startChore<Result>(
  cluster: Pick<Cluster, 'status'>,
  log: Log,
  options: ChoreOptions<Result>,
): Chore {
  const { work, failure, expectsRefusals, everyMs, subscribe, spacingMs, reset } = options
  let notBefore = 0
  async function reconcile(): Promise<void> {
    if (!cluster.status().isLeader) return reset?.()
    const began = performance.now()
    if (began < notBefore) return
    notBefore = Infinity
    let result: Result | undefined
    try {
      result = await work()
    } catch (err) {
      if (!(expectsRefusals && err instanceof ProblemError)) log.warn({ err }, failure)
    }
    notBefore = spacingMs ? began + spacingMs(performance.now() - began, result) : 0
  }
  const run = () => void reconcile()
  const stops = [everyMs === undefined ? undefined : every(everyMs, run), subscribe?.(run)]
  return { reconcile, stop: () => stops.forEach((stop) => stop?.()) }
}
