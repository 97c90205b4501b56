import type { Logger } from 'pino'
import type { Cluster } from '../../cluster/cluster.ts'
import { occupantsOf } from '../../state/rules/allocations.ts'
import type { TaskRow } from '../../state/state.ts'
import { workloadOf } from '../../state/workloads.ts'
import { attemptKey } from '../key.ts'
import { isOver, type Lease, readDeadlines, sinceBoot, writeDeadlines } from './deadlines.ts'
import type { Leases } from '../task/context.ts'
import { forgetStopped, wasStopped } from './stopped.ts'
import { ensureWatchdog } from './watchdog-process.ts'
import { every } from '../../time/every.ts'

export interface LeaseGuardOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state'>
  readonly dataDir: string
  readonly dockerSocket: string | null
  /** Stops an attempt whose lease has expired. */
  readonly expire: (task: string, attempt: number, graceSeconds: number) => void
  readonly log: Pick<Logger, 'warn'>
  /** Milliseconds on a clock that goes on while the host sleeps. */
  readonly clock?: () => number
  readonly ensureKeeper?: (dataDir: string) => void
}

const checkIntervalMs = 1_000

/**
 * Stops the node's attempts with the `lease` policy when no leader has acknowledged a heartbeat for the length of
 * their lease. After that and the grace period, the leader may start them elsewhere. The local state is stale by then,
 * but still lists what runs here.
 */
export class LeaseGuard implements Leases {
  readonly #options: Required<LeaseGuardOptions>
  /** The send time of the last heartbeat that renewed the leases. */
  #heard: number
  #stopTimer: (() => void) | undefined
  #written = false
  /** The keys of the attempts that may be running. Others do not expire, but wait for a renewal. */
  readonly #begun = new Set<string>()

  constructor(options: LeaseGuardOptions) {
    this.#options = { clock: sinceBoot, ensureKeeper: ensureWatchdog, ...options }
    // A restart of the agent must not renew the leases.
    this.#heard = readDeadlines(options.dataDir)?.heard ?? this.#options.clock()
  }

  start(): void {
    this.#stopTimer ??= every(checkIntervalMs, () => this.look())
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
    const lease = this.#leaseOf(task)
    if (!lease) return
    this.#write(this.#leases())
    // A reconnected node can receive work before its next heartbeat is accepted. The caller retries.
    if (isOver(lease, this.#heard, this.#options.clock()))
      throw new Error('the lease has expired: this node has had no contact with a leader')
    this.holds(task)
  }

  holds({ id, attempt }: Pick<TaskRow, 'id' | 'attempt'>): void {
    this.#begun.add(attemptKey(id, attempt))
  }

  endedByKeeper(task: string, attempt: number): boolean {
    return wasStopped(this.#options.dataDir, task, attempt)
  }

  forget(task: string, attempt: number): void {
    this.#begun.delete(attemptKey(task, attempt))
    forgetStopped(this.#options.dataDir, task, attempt)
  }

  /** Saves the deadlines, and stops the attempts whose leases have expired. */
  look(): void {
    const leases = this.#leases()
    if (!leases.length && !this.#written) return
    this.#write(leases)
    const now = this.#options.clock()
    for (const lease of leases)
      if (this.#begun.has(attemptKey(lease.task, lease.attempt)) && isOver(lease, this.#heard, now))
        this.#options.expire(lease.task, lease.attempt, lease.graceSeconds)
  }

  #write(leases: readonly Lease[]): void {
    const { dataDir, dockerSocket, log } = this.#options
    try {
      writeDeadlines(dataDir, { heard: this.#heard, dockerSocket, leases })
      this.#written = leases.length > 0
      if (leases.length) this.#options.ensureKeeper(dataDir)
    } catch (error) {
      // The watchdog then uses an older heartbeat, so it may stop an attempt too early, but never too late.
      log.warn({ err: error }, 'failed to update the lease watchdog')
    }
  }

  #leases(): Lease[] {
    const { cluster } = this.#options
    return occupantsOf(cluster.state(), cluster.self.node).flatMap((task) => this.#leaseOf(task) ?? [])
  }

  #leaseOf(task: TaskRow): Lease | undefined {
    const workload = workloadOf(this.#options.cluster.state(), task.workload)
    const policy = workload?.loss_policy
    if (!workload || policy?.kind !== 'lease' || task.runtime === 'remote') return undefined
    const { id, attempt, runtime, evict } = task
    const graceSeconds = Math.max(workload.grace_seconds, evict?.grace_seconds ?? 0)
    return { task: id, attempt, runtime: runtime ?? 'docker', seconds: policy.seconds, graceSeconds }
  }
}
