import { setTimeout as delay } from 'node:timers/promises'
import { message, render } from '../../../contract/messages/cluster.ts'
import type { Found } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { appendNotes, reportAgain } from '../attempt/notes.ts'

/** Reports the first OOM kill in a running attempt. The attempt goes on if only a child process was killed. */
export async function watchOom(
  attempt: Attempt,
  found: Found,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  const { runtime, timing } = context
  if (!runtime.untilOom) return
  while (!attempt.record.oomKilled)
    await runtime.untilOom(found, signal).then(
      () => noteOom(attempt, context),
      () => delay(timing.retry, undefined, { signal }),
    )
  await reportAgain(attempt, found, context, signal)
}

/** Records an OOM kill, and says so in the attempt's log once. */
export async function noteOom(attempt: Attempt, context: RunnerContext): Promise<void> {
  if (attempt.record.oomKilled) return
  await attempt.remember({ oomKilled: true })
  const { id, attempt: number, resources } = attempt.task
  await appendNotes(context, id, number, [render(message('task.oom', { bytes: resources.memory }))])
}
