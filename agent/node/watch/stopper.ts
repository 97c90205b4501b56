import { setTimeout as delay } from 'node:timers/promises'
import { message } from '../../../contract/messages/cluster.ts'
import { addWarnings } from '../attempt/notes.ts'
import { bootId } from '../host/proc.ts'
import type { Found } from '../attempt/runtime.ts'
import { type Attempt, graceOf, beganAt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { StopCause } from '../attempt/records.ts'

/** Why an attempt must stop, and its grace period between SIGTERM and SIGKILL. It is the reason of the abort signal. */
export interface StopOrder {
  readonly cause: StopCause
  readonly graceSeconds: number
}

/** Stops a running attempt on request or at its time limit. The cause is recorded first, then `drain` is awaited. */
export async function stopWhenDue(
  attempt: Attempt,
  found: Found,
  { runtime, timing, log }: RunnerContext,
  requested: AbortSignal,
  signal: AbortSignal,
  drain?: () => Promise<void>,
): Promise<void> {
  const { stopped, graceSeconds = graceOf(attempt.workload, timing) } = attempt.record
  const order = stopped
    ? { cause: stopped, graceSeconds }
    : ((await stopOrder(attempt, found, requested, signal)) ?? {
        cause: 'timeout' as const,
        graceSeconds: graceOf(attempt.workload, timing),
      })
  signal.throwIfAborted()
  await attempt.remember({ stopped: order.cause, graceSeconds: order.graceSeconds })
  // A paused attempt gets its grace period if the cluster confirms it. A shutdown cannot wait for that.
  if (order.cause !== 'host_shutdown' && order.cause !== 'host_restarted') await attempt.untilLeased(signal)
  await drain?.()
  signal.throwIfAborted()
  // A slow disk must not delay the signal.
  void attempt.remember({ killAt: Date.now() + order.graceSeconds * 1000 })
  for (;;) {
    try {
      return await runtime.stop(found, order.graceSeconds)
    } catch (error) {
      signal.throwIfAborted()
      log.warn({ err: error, task: attempt.task.id }, 'failed to stop a task; retrying')
      await delay(timing.retry, undefined, { signal })
    }
  }
}

/**
 * Sends a job script the signal of its `#SBATCH --signal` line, once for each time limit that it approaches. Resolves
 * when the attempt is to be stopped.
 */
export async function signalBeforeLimit(
  attempt: Attempt,
  found: Found,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  const { name, seconds = 0 } = attempt.workload.spec.roles[attempt.task.role]?.job_script?.signal ?? {}
  if (!name) return
  const left = timeLeft(attempt, found)
  for (; !attempt.record.stopped; await delay(1000, undefined, { signal })) {
    const limit = attempt.limitSeconds() ?? 0
    // With a shorter limit, the signal would come before the script has set its trap.
    const isDue = limit > seconds && left() <= seconds * 1000
    if (!isDue || attempt.record.signalledLimit === limit) continue
    try {
      await addWarnings(attempt, context, [message('script.signal_sent', { signal: name, seconds })])
      await context.runtime.signal?.(found, name)
      await attempt.remember({ signalledLimit: limit })
    } catch (error) {
      context.log.warn({ err: error, task: attempt.task.id }, 'failed to signal a task; retrying')
    }
  }
}

/**
 * Returns a function that gives the ms until the time limit. The limit counts from the attempt's start on the boot
 * clock, so neither a restart of the agent nor a change of the wall clock affects it.
 */
function timeLeft(attempt: Attempt, found: Found): () => number {
  const { limitSeconds, record } = attempt
  const noted = record.bootId === bootId() ? record.beganAt : undefined
  const began = noted ?? beganAt(found.startedAt ?? record.startedAt)
  return () => began + (limitSeconds() ?? Infinity) * 1000 - attempt.clock()
}

/** Waits for a stop order, or returns undefined at the time limit. */
async function stopOrder(
  attempt: Attempt,
  found: Found,
  requested: AbortSignal,
  signal: AbortSignal,
): Promise<StopOrder | undefined> {
  const left = timeLeft(attempt, found)
  const either = AbortSignal.any([signal, requested])
  for (let ms = left(); !either.aborted && ms > 0; ms = left())
    // The limit may be raised meanwhile, and timers cannot be set for more than some weeks.
    await delay(Math.min(ms, 60_000), undefined, { signal: either }).catch(() => undefined)
  return requested.aborted ? (requested.reason as StopOrder) : undefined
}
