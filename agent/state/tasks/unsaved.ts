import { isFinal, limits, ProblemError } from '../../../contract/index.ts'
import type { FileTotals, State, TaskRow, UnsavedFiles, WorkloadRow } from '../state.ts'

/** Whether all of these files only wait for their node to delete them. */
export const isBeingDeleted = (entry: UnsavedFiles | undefined): boolean =>
  entry?.request?.action === 'delete' && entry.request.path === undefined

/** Returns the unsaved files that users see, and that count against the quota. */
export const unsavedOf = (task: TaskRow | undefined): UnsavedFiles[] =>
  task?.unsaved?.filter((entry) => !isBeingDeleted(entry)) ?? []

/** Whether files may replace the task's outputs. Those of a replaced attempt or a crashed host would damage them. */
export const isSavable = (task: TaskRow, { attempt, torn }: UnsavedFiles): boolean =>
  isFinal(task.state) && attempt === task.attempt && !torn && !task.expired?.outputs

/** Throws ProblemError `conflict` if a task's outputs lack files that can still be saved. `effect` says what that would cause. */
export function checkSaved(task: TaskRow, effect: string): void {
  if (!unsavedOf(task).some((entry) => isSavable(task, entry))) return
  throw new ProblemError('conflict', `${task.workload} has unsaved files, so ${effect}.`, {
    hint: `Run \`submarine experiment save ${task.workload}\` first, or give them up with \`submarine experiment delete-unsaved\`.`,
  })
}

/** Whether a workload has unsaved files. Such a workload is never archived. */
export const hasUnsaved = ({ tasks }: Pick<State, 'tasks'>, row: WorkloadRow): boolean =>
  row.tasks.some((id) => unsavedOf(tasks.get(id)).length > 0)

/** By default, ext4 has one inode for this many bytes. */
export const inodeBytes = 16 * 1024

/** Returns what unsaved files cost their owner. Empty files use up a disk too. */
export const quotaBytesOf = ({ files, bytes }: FileTotals): number => Math.max(bytes, files * inodeBytes)

/** Throws ProblemError `limit_exceeded` if a user has too many tasks with unsaved files, which all stay in memory. */
export function checkUnsavedTasks({ tasks, workloads }: State, user: string): void {
  const count = tasks.count((task) => !!task.unsaved && workloads.get(task.workload)?.owner === user)
  if (count >= limits.unsavedTasksPerUser)
    throw new ProblemError(
      'limit_exceeded',
      `${count} of your tasks have unsaved files, and the limit is ${limits.unsavedTasksPerUser}.`,
      {
        hint: 'Save or delete them first. See `submarine experiment list --unsaved` and `submarine trash list`.',
      },
    )
}
