import type { TaskRow } from '../state/state.ts'
import { attemptKey } from './key.ts'
import type { Observed } from './runtime.ts'
import type { AttemptRecord, AttemptRecords } from './task/records.ts'

type Wanted = (key: string) => boolean

/** By our notes something that is not wanted here any more may run on its GPUs: the host has to be asked. */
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
 * An attempt that was given up, as this host could not be asked, may still run. It ends before the next of its task
 * begins, and before another task begins on its GPUs, whose memory it holds.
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

/** What is not noted may be any. */
const onGpusOf = ({ gpus }: TaskRow, record: AttemptRecord | undefined) =>
  record?.gpus?.some((uuid) => gpus.includes(uuid)) ?? true
