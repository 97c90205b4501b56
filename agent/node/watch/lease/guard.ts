import type { Logger } from 'pino'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { occupantsOf } from '../../../state/scheduling/allocations.ts'
import { leaseSecondsOf } from '../../../state/tasks/leases.ts'
import type { TaskRow } from '../../../state/state.ts'
import { type Lease, readDeadlines, sinceBoot, writeDeadlines } from '../../host/lease-deadlines.ts'
import type { Leases } from '../../attempt/context.ts'
import { pauseMarkOf, removePauseMark } from './pause-marks.ts'
import { ensureWatchdog } from './watchdog-process.ts'
import { every } from '../../../time/every.ts'
import { leaseLength } from '../../../time/time-scale.ts'
import { Lane } from '../../../store/disk.ts'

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
  readonly #writes = new Lane()
  /** A write that has not begun yet, which later callers can share. */
  #queued: Promise<void> | undefined

  constructor(options: LeaseGuardOptions) {
    this.#options = { clock: sinceBoot, ensureKeeper: ensureWatchdog, ...options }
    // A restart of the agent must not renew the leases.
    this.#heard = readDeadlines(options.dataDir)?.heard ?? this.#options.clock()
  }

  start(): void {
    this.#stopTimer ??= every(checkIntervalMs, () => void this.#save())
  }

  /** Stops checking. The watchdog keeps running. */
  async stop(): Promise<void> {
    this.#stopTimer?.()
    this.#stopTimer = undefined
    await this.#writes.run(() => Promise.resolve())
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
  async begin(task: TaskRow): Promise<void> {
    if (!this.#leaseOf(task)) return
    await this.#save()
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

  async release({ id, attempt }: TaskRow): Promise<void> {
    await this.#save()
    removePauseMark(this.#options.dataDir, id, attempt)
  }

  #save(): Promise<void> {
    return (this.#queued ??= this.#writes.run(async () => {
      this.#queued = undefined
      const leases = this.#leases()
      if (leases.length || this.#written) await this.#write(leases)
    }))
  }

  async #write(leases: readonly Lease[]): Promise<void> {
    const { dataDir, dockerSocket, log } = this.#options
    try {
      await writeDeadlines(dataDir, { heard: this.#heard, dockerSocket, leases })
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
