import { setTimeout as delay } from 'node:timers/promises'
import { formatDuration, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { sinceBoot } from '../host/lease-deadlines.ts'
import type { AttemptPorts } from '../attempt/task-ports.ts'
import type { Found } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { Leases, RunnerContext } from '../attempt/context.ts'
import { appendNotes } from '../attempt/notes.ts'

const checkIntervalMs = 500
const pausedNote =
  'Paused: this node has had no contact with a leader for longer than the lease. The task continues when contact is back, unless it has been moved by then.'

/**
 * Pauses a running attempt when its lease expires, and resumes it when the cluster has confirmed that it is still
 * current. The reconciler ends an attempt that has been replaced.
 */
export class LeasePause {
  readonly #attempt: Attempt
  readonly #found: Found
  readonly #ports: AttemptPorts
  readonly #context: RunnerContext
  readonly #leases: Leases

  constructor(attempt: Attempt, found: Found, ports: AttemptPorts, context: RunnerContext, leases: Leases) {
    this.#attempt = attempt
    this.#found = found
    this.#ports = ports
    this.#context = context
    this.#leases = leases
  }

  /** Rejects when `signal` aborts. A pause from before a restart of the agent is in the record when this returns. */
  async watch(signal: AbortSignal): Promise<void> {
    const attempt = this.#attempt
    const leases = this.#leases
    // The deadline is from before the wait, so that a late renewal does not hide that the lease had expired.
    for (let deadline = leases.deadlineOf(attempt.task); ;) {
      const expiredAt = sinceBoot() >= deadline ? sinceBoot() : undefined
      const pausedAt = attempt.record.pausedAt ?? leases.pauseMarkOf(attempt.task) ?? expiredAt
      if (pausedAt !== undefined) await this.#pauseUntilConfirmed(pausedAt, signal)
      deadline = leases.deadlineOf(attempt.task)
      await delay(checkIntervalMs, undefined, { signal })
    }
  }

  async #pauseUntilConfirmed(pausedAt: number, signal: AbortSignal): Promise<void> {
    const attempt = this.#attempt
    const context = this.#context
    const isNew = attempt.record.pausedAt === undefined
    this.#ports.pause()
    // A slow disk must not delay the pause.
    const saved = attempt.remember({ pausedAt })
    await this.#until(signal, async () => {
      await context.runtime.pause?.(this.#found)
      return true
    })
    await saved
    if (isNew) await this.#note(pausedNote)
    const reason = { code: 'paused', text: message('task.paused') }
    context.unsentReports?.set(attempt.task.id, { ...attempt.report('Running'), reason })
    await this.#until(signal, () => this.#resume(sinceBoot() - pausedAt, signal)).finally(() =>
      context.unsentReports?.delete(attempt.task.id),
    )
    const ms = sinceBoot() - pausedAt
    this.#ports.resume()
    // A suspension counts its whole length when it ends.
    const added = attempt.record.suspendedAt === undefined ? ms : 0
    await attempt.remember({ pausedAt: undefined, pausedMs: (attempt.record.pausedMs ?? 0) + added })
    await this.#note(`Resumed after a pause of ${formatDuration(Math.ceil(ms / 1000))}.`)
  }

  /** Returns false, or throws, if the attempt must stay paused. */
  async #resume(pausedMs: number, signal: AbortSignal): Promise<boolean> {
    const { cluster, runtime, node } = this.#context
    const { task } = this.#attempt
    // Only a renewal from before the confirmation counts. The leader may replace the attempt when that one expires.
    const deadline = this.#leases.deadlineOf(task)
    if (sinceBoot() >= deadline) return false
    await cluster.barrier()
    const confirmation = { task: task.id, attempt: task.attempt, seconds: Math.ceil(pausedMs / 1000) }
    await cluster.propose({ type: 'task.resume', ...confirmation }, { kind: 'node', node })
    await this.#leases.release(task)
    if (signal.aborted || sinceBoot() >= deadline) return false
    if (this.#attempt.record.isFrozen) return true
    await runtime.resume?.(this.#found).catch(async (error: unknown) => {
      // The attempt may be running now, and the next try may come after the lease.
      await this.#until(signal, async () => (await runtime.pause?.(this.#found), true))
      throw error
    })
    return true
  }

  async #until(signal: AbortSignal, step: () => Promise<boolean>): Promise<void> {
    const failed = (err: unknown) => {
      if (!(err instanceof ProblemError) && !signal.aborted)
        this.#context.log.warn({ err }, 'failed to pause or resume a task; retrying')
    }
    while (!(await step().catch(failed))) await delay(checkIntervalMs, undefined, { signal })
  }

  #note(text: string): Promise<void> {
    this.#context.log.info(text)
    return appendNotes(this.#context, this.#found.task, this.#found.attempt, [text])
  }
}
