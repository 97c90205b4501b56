import type { Logger } from 'pino'
import type { Cluster } from '../../../cluster/cluster.ts'
import { occupantsOf } from '../../../state/rules/allocations.ts'
import { leaseSecondsOf } from '../../../state/rules/leases.ts'
import type { TaskRow } from '../../../state/state.ts'
import { type Lease, readDeadlines, sinceBoot, writeDeadlines } from '../../host/lease-deadlines.ts'
import type { Leases } from '../../attempt/context.ts'
import { pauseMarkOf, removePauseMark } from './pause-marks.ts'
import { ensureWatchdog } from './watchdog-process.ts'
import { every } from '../../../time/every.ts'
import { leaseLength } from '../../../time/time-scale.ts'

export interface LeaseGuardOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state'>
  readonly dataDir: string
  readonly dockerSocket: string | null
  readonly log: Pick<Logger, 'warn'>
  /** Milliseconds on a clock that goes on while the host sleeps. */
  readonly clock?: () => number
  readonly ensureKeeper?: (dataDir: string) => void
}

const checkIntervalMs = 1_000

/**
 * Tracks when the leases of this node's attempts expire, and shares that with the watchdog. The local state is stale by
 * then, but still lists what runs here.
 */
export class LeaseGuard implements Leases {
  readonly #options: Required<LeaseGuardOptions>
  /** The send time of the last heartbeat that renewed the leases. */
  #heard: number
  #stopTimer: (() => void) | undefined
  #written = false

  constructor(options: LeaseGuardOptions) {
    this.#options = { clock: sinceBoot, ensureKeeper: ensureWatchdog, ...options }
    // A restart of the agent must not renew the leases.
    this.#heard = readDeadlines(options.dataDir)?.heard ?? this.#options.clock()
  }

  start(): void {
    this.#stopTimer ??= every(checkIntervalMs, () => this.#save())
  }

  /** Stops checking. The watchdog keeps running. */
  stop(): void {
    this.#stopTimer?.()
    this.#stopTimer = undefined
  }

  /** Renews the leases as of `at`, when a confirmed leader accepted a heartbeat or a majority of voters had no leader. */
  heard(at: number): void {
    this.#heard = Math.max(this.#heard, at)
  }

  /** Returns whether any attempt on this node has a lease. */
  hasLeases(): boolean {
    return this.#leases().length > 0
  }

  /** Records an attempt for the watchdog before it starts. Throws if its lease has already expired. */
  begin(task: TaskRow): void {
    if (!this.#leaseOf(task)) return
    this.#write(this.#leases())
    // A reconnected node can receive work before its next heartbeat is accepted. The caller retries.
    if (this.#options.clock() >= this.deadlineOf(task))
      throw new Error('the lease has expired: this node has had no contact with a leader')
  }

  deadlineOf(task: TaskRow): number {
    const row = this.#options.cluster.state().tasks.get(task.id)
    const lease = this.#leaseOf(row?.attempt === task.attempt ? row : task)
    return this.#heard + (lease?.seconds ?? Infinity) * 1000
  }

  pauseMarkOf({ id, attempt }: TaskRow): number | undefined {
    return pauseMarkOf(this.#options.dataDir, id, attempt)
  }

  release({ id, attempt }: TaskRow): void {
    this.#save()
    removePauseMark(this.#options.dataDir, id, attempt)
  }

  #save(): void {
    const leases = this.#leases()
    if (leases.length || this.#written) this.#write(leases)
  }

  #write(leases: readonly Lease[]): void {
    const { dataDir, dockerSocket, log } = this.#options
    try {
      writeDeadlines(dataDir, { heard: this.#heard, dockerSocket, leases })
      this.#written = leases.length > 0
      if (leases.length) this.#options.ensureKeeper(dataDir)
    } catch (error) {
      // The watchdog then uses an older heartbeat, so it may pause an attempt too early, but never too late.
      log.warn({ err: error }, 'failed to update the lease watchdog')
    }
  }

  #leases(): Lease[] {
    const { cluster } = this.#options
    return occupantsOf(cluster.state(), cluster.self.node).flatMap((task) => this.#leaseOf(task) ?? [])
  }

  #leaseOf(task: TaskRow): Lease | undefined {
    const seconds = leaseSecondsOf(this.#options.cluster.state(), task)
    if (seconds === undefined) return undefined
    const { id, attempt, runtime } = task
    return { task: id, attempt, runtime: runtime ?? 'docker', seconds: leaseLength(seconds) }
  }
}
