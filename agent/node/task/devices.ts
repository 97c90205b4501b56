import { setTimeout as delay } from 'node:timers/promises'
import { render } from '../../../contract/messages/cluster.ts'
import type { Found } from '../runtime.ts'
import type { Attempt } from './attempt.ts'
import type { RunnerContext } from './context.ts'

/**
 * Stops a task that does not see exactly its own GPUs. A misconfigured engine exposes all GPUs, and a systemd reload
 * can revoke them. Tasks without GPUs are checked once, others while they run.
 */
export async function endOnWrongDevices(
  attempt: Attempt,
  found: Found,
  { runtime, timing, log }: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  const { gpus, id } = attempt.task
  for (;;) {
    // The check is skipped if the engine is unreachable or the container has just exited.
    const wrong = await runtime.wrongDevices?.(found, gpus).catch(() => undefined)
    signal.throwIfAborted()
    if (wrong) {
      log.error({ task: id, code: wrong.code }, render(wrong.text))
      await attempt.save({ violation: wrong })
      return await runtime.stop(found, 0)
    }
    if (!gpus.length || !runtime.wrongDevices) return
    await delay(timing.devices, undefined, { signal })
  }
}
