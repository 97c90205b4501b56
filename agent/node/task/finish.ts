import { setTimeout as delay } from 'node:timers/promises'
import type { StoredOutput } from '../../state/state.ts'
import type { StreamKey } from '../../store/store.ts'
import { timeLimited } from '../../time/time-limit.ts'
import { breaksKernel } from '../kernels/save.ts'
import type { Attempt, Finished } from './attempt.ts'
import type { RunnerContext } from './context.ts'
import { appendNotes } from './notes.ts'
import { collectOutputs, hasOutputs } from './outputs.ts'

export interface FinishOptions {
  /** Shortens the retries to a thirtieth when it returns true. */
  readonly isUrgent: () => boolean
  /** Further lines for the end of the log. */
  readonly notes: readonly string[]
  /** Other work that may still add lines to the log. */
  readonly pending?: Promise<void> | undefined
}

/** Saves the files, log and metrics of an ended attempt, on two nodes if possible. */
export async function finish(
  attempt: Attempt,
  context: RunnerContext,
  { isUrgent, notes, pending }: FinishOptions,
  signal: AbortSignal,
): Promise<Finished> {
  const key = { task: attempt.task.id, attempt: attempt.task.attempt }
  await appendNotes(context, key.task, key.attempt, notes)
  // The attempt holds its resources until everything is saved, so these run concurrently.
  const [outputs, metrics] = await Promise.all([
    saveOutputs(attempt, context, isUrgent, signal),
    seal({ ...key, kind: 'metrics' }, context, signal),
    pending,
  ])
  signal.throwIfAborted()
  const results = await context.resultsOf?.(attempt.task)
  return { ...outputs, metrics, results, log: await seal({ ...key, kind: 'log' }, context, signal) }
}

async function saveOutputs(
  attempt: Attempt,
  context: RunnerContext,
  isUrgent: () => boolean,
  signal: AbortSignal,
): Promise<Pick<Finished, 'artifacts' | 'rescued'>> {
  const { folders, log, timing } = context
  const { id, attempt: number } = attempt.task
  const nothing = { artifacts: null, rescued: null }
  if (attempt.record.startedAt === null || !attempt.savesOutputs || attempt.workload.spec.image_recipe)
    return nothing
  for (const began = Date.now(); ; await delay(timing.retry, undefined, { signal }))
    try {
      const { tree, notes, isRolledBack } = await collectOutputs(attempt, context, signal)
      if (isRolledBack) await attempt.revokeSuccess()
      await appendNotes(context, id, number, notes)
      return attempt.workload.build && notes.some(breaksKernel) ? nothing : { artifacts: tree, rescued: null }
    } catch (error) {
      signal.throwIfAborted()
      // With nothing to save, a full disk must not keep the task from ending.
      if (!(await hasOutputs(attempt, context, signal))) return nothing
      log.warn({ err: error, task: id }, 'failed to save the outputs; retrying')
      if (Date.now() - began <= timing.keepPatience / (isUrgent() ? 30 : 1)) continue
      return {
        artifacts: null,
        rescued: { folder: await folders.rescue(id, number), why: (error as Error).message },
      }
    }
}

async function seal(
  key: StreamKey,
  { streams, log, timing }: RunnerContext,
  signal: AbortSignal,
): Promise<StoredOutput | null> {
  if ((await streams.size(key)) === undefined) return null
  try {
    const { sha256, bytes, holders } = await streams.seal(key, timeLimited(signal, timing.copyPatience))
    return { files: 1, bytes, sha256, holders }
  } catch (error) {
    signal.throwIfAborted()
    log.warn({ err: error, task: key.task, kind: key.kind }, 'failed to seal a stream')
    return null
  }
}
