import { limits, ProblemError } from '../../contract/index.ts'
import type { FileTotals, State, TaskRow, UnsavedFiles, WorkloadRow } from './state.ts'

/** Whether all of these files only wait for their node to delete them. */
export const isBeingDeleted = (entry: UnsavedFiles | undefined): boolean =>
  entry?.request?.action === 'delete' && entry.request.path === undefined

/** Returns the unsaved files that users see, and that count against the quota. */
export const unsavedOf = (task: TaskRow | undefined): UnsavedFiles[] =>
  task?.unsaved?.filter((entry) => !isBeingDeleted(entry)) ?? []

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
        hint: 'Save or delete them first. See `submarine experiment list --unsaved`.',
      },
    )
}
