import { setTimeout as delay } from 'node:timers/promises'
import type { DeviceCheck, Found } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { appendNotes } from '../attempt/notes.ts'

/** The engine reports an exiting container as running for a moment, while probes of it already fail. */
const confirmAfterMs = 1000

/**
 * Kills a task that is seen twice to have other GPUs than its own, as with a misconfigured engine. A probe that fails
 * only adds a warning to the task's log. Tasks without GPUs are checked once, others while they run.
 */
export async function endOnWrongDevices(
  attempt: Attempt,
  found: Found,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  const { runtime, timing, log } = context
  const { gpus, id, attempt: number } = attempt.task
  async function check(): Promise<DeviceCheck> {
    await attempt.untilResumed(signal)
    const result = await runtime
      .checkDevices?.(found, gpus)
      .catch((err: unknown) => void log.warn({ err, task: id }, 'failed to check the GPUs of a task'))
    signal.throwIfAborted()
    return result ?? {}
  }
  for (let hasWarned = false; runtime.checkDevices; await delay(timing.devices, undefined, { signal })) {
    const first = await check()
    const second =
      (first.mismatch ?? first.warning) ? await delay(confirmAfterMs, undefined, { signal }).then(check) : {}
    if (first.mismatch && second.mismatch) {
      log.error({ task: id, code: second.mismatch.code }, 'a task sees other GPUs than its own')
      await attempt.remember({ wrongGpus: second.mismatch })
      return await runtime.kill?.(found)
    }
    if (second.warning && !hasWarned) {
      hasWarned = true
      // The cause may be the task's own output, which must stay out of bug reports.
      log.warn({ task: id }, 'failed to check the GPUs of a task')
      await appendNotes(context, id, number, [
        `Failed to check the task's GPUs: ${second.warning}. The task continues. If it cannot use its GPUs, see /docs/admin/nodes in the console.`,
      ])
    }
    if (!gpus.length) return
  }
}
