// A task starts before its linked files have been read, so they are verified while it runs.
import { message } from '../../../contract/messages/cluster.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { Found } from '../attempt/runtime.ts'
import { trustMs } from '../host/cache/cache-entries.ts'
import { bootId } from '../host/proc.ts'

type Context = Pick<RunnerContext, 'trees' | 'runtime' | 'log'>

async function findDamage({ record }: Attempt, { trees }: Context, maxAgeMs: number, signal: AbortSignal) {
  for (const [source, id] of Object.entries(record.cacheEntries ?? {})) {
    const state = await trees.entries.verify(source, id, maxAgeMs, signal)
    // A crash of the host also removes entries.
    if (state === 'intact' || (state === 'gone' && record.bootId !== bootId())) continue
    const target = record.inputs?.find((input) => input.source === source)?.target ?? '/output'
    return { code: 'input_damaged', text: message('end.input_damaged', { target }) }
  }
  return undefined
}

/**
 * Stops an attempt whose inputs are damaged, until `running` aborts. A verification goes on until `signal` aborts, because
 * the damage may be what has ended the task. Never throws.
 */
export async function watchInputs(
  attempt: Attempt,
  found: Found,
  context: Context,
  running: AbortSignal,
  signal: AbortSignal,
): Promise<void> {
  try {
    do {
      const next = context.trees.entries.nextDamage(running)
      const violation = await findDamage(attempt, context, trustMs, signal)
      if (violation && !running.aborted && !attempt.record.violation) {
        await attempt.remember({ violation })
        return await context.runtime.stop(found, 0)
      }
      await next
    } while (!running.aborted)
  } catch (err) {
    if (!signal.aborted) context.log.warn({ err }, 'failed to verify the inputs of a task')
  }
}

/** Makes an attempt that has succeeded fail if its inputs are damaged. */
export async function confirmInputs(attempt: Attempt, context: Context, signal: AbortSignal): Promise<void> {
  const { exit, stopped } = attempt.record
  if (exit?.exitCode !== 0 || exit.failure || stopped) return
  const violation = await findDamage(attempt, context, Infinity, signal)
  if (violation) await attempt.save({ violation })
}
