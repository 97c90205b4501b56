import type { State, TaskRow, UnsavedFiles, WorkloadRow } from './state.ts'

/** Whether all of these files only wait for their node to delete them. */
export const isBeingDeleted = (entry: UnsavedFiles | undefined): boolean =>
  entry?.request?.action === 'delete' && entry.request.path === undefined

/** Returns the unsaved files that users see, and that count against the quota. */
export const unsavedOf = (task: TaskRow | undefined): UnsavedFiles[] =>
  task?.unsaved?.filter((entry) => !isBeingDeleted(entry)) ?? []

/** Whether a workload has unsaved files. Such a workload is never archived. */
export const hasUnsaved = ({ tasks }: Pick<State, 'tasks'>, row: WorkloadRow): boolean =>
  row.tasks.some((id) => unsavedOf(tasks.get(id)).length > 0)
