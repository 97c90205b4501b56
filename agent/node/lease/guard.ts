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
import { every } from '../../every.ts'

export interface LeaseGuardOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state'>
  readonly dataDir: string
  readonly dockerSocket: string | null
  /** End an attempt here: its lease is over. */
  readonly expire: (task: string, attempt: number, graceSeconds: number) => void
  readonly log: Pick<Logger, 'warn'>
  /** Milliseconds on a clock that goes on while the host sleeps. */
  readonly clock?: () => number
  readonly ensureKeeper?: (dataDir: string) => void
}

const lookEveryMs = 1_000

/**
 * Stops the node's attempts with the `lease` policy when no leader has acknowledged a heartbeat for the length of
 * their lease. After that and the grace period, the leader may start them elsewhere. The local state is stale by then,
 * but still lists what runs here.
 */
export class LeaseGuard implements Leases {
  readonly #options: Required<LeaseGuardOptions>
  /** When the last heartbeat was sent that counts. */
  #heard: number
  #stopTimer: (() => void) | undefined
  #written = false
  /** Keys of the attempts that may run: what has not begun waits for its node to be heard. */
  readonly #begun = new Set<string>()

  constructor(options: LeaseGuardOptions) {
    this.#options = { clock: sinceBoot, ensureKeeper: ensureWatchdog, ...options }
    // An agent that was away was not heard meanwhile.
    this.#heard = readDeadlines(options.dataDir)?.heard ?? this.#options.clock()
  }

  start(): void {
    this.#stopTimer ??= every(lookEveryMs, () => this.look())
  }

  /** The watchdog goes on. */
  stop(): void {
    this.#stopTimer?.()
    this.#stopTimer = undefined
  }

  /** A leader in office took a heartbeat that was sent then, or a majority of the voters knew no leader at that time. */
  heard(at: number): void {
    this.#heard = Math.max(this.#heard, at)
  }

  /** Is there anything here that a lease would end? */
  hasLeases(): boolean {
    return this.#leases().length > 0
  }

  /** Before an attempt is started: it is on record for the watchdog, and this node is not cut off. */
  begin(task: TaskRow): void {
    const lease = this.#leaseOf(task)
    if (!lease) return
    this.#write(this.#leases())
    // Told again by the next heartbeat that is taken: a node that was away is given work before that.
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

  /** Write down how things stand, and end what is over. */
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
      // The watchdog then judges by an older heartbeat: it may end too early, never too late.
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
