import type { TaskRow } from '../state/state.ts'
import { attemptKey } from './attempt/key.ts'
import type { Observed } from './attempt/runtime.ts'
import type { AttemptRecord, AttemptRecords } from './attempt/records.ts'

type Wanted = (key: string) => boolean

/**
 * Returns whether the records show an abandoned attempt that may still use the task's GPUs. The runtime must then be
 * checked.
 */
export async function maybeOccupied(
  task: TaskRow,
  records: AttemptRecords,
  wanted: Wanted,
): Promise<boolean> {
  if (!task.gpus.length) return false
  const left = (await records.all()).filter((one) => !wanted(attemptKey(one.task, one.attempt)))
  return left.some((one) => (one.phase === 'starting' || one.phase === 'running') && onGpusOf(task, one))
}

/**
 * Returns whether an abandoned attempt is still in the way. It must end before its task's next attempt starts, and
 * before another task starts on its GPUs.
 */
export async function isOccupied(
  task: TaskRow,
  observed: Observed,
  records: AttemptRecords,
  wanted: Wanted,
): Promise<boolean> {
  for (const one of [...observed.values()].flat()) {
    const isOther = one.task !== task.id || one.attempt !== task.attempt
    if (!isOther || one.startedAt === null || one.exit) continue
    if (one.task === task.id) return true
    if (!task.gpus.length || wanted(attemptKey(one.task, one.attempt))) continue
    if (onGpusOf(task, await records.get(one.task, one.attempt))) return true
  }
  return false
}

/** An attempt whose GPUs were not recorded may be using any of them. */
const onGpusOf = ({ gpus }: TaskRow, record: AttemptRecord | undefined) =>
  record?.gpus?.some((uuid) => gpus.includes(uuid)) ?? true
