import { taskName } from '../../../contract/index.ts'
import type { Input } from '../../../contract/workload/inputs.ts'
import { attemptOf, withFiles } from '../../state/rules/attempts.ts'
import type { TaskRow, WorkloadRow } from '../../state/state.ts'
import type { Blobs } from '../store.ts'
import { TreeView } from './view.ts'
import { checkSaved } from '../../state/unsaved.ts'

/** Whether a task's files come from a later attempt than the one that a reader's owner saw at submission. */
export function hasRunAgain(task: TaskRow, { spec, created_at }: WorkloadRow): boolean {
  const { attempt } = withFiles(task)
  const isLater = (attemptOf(task, attempt)?.started_at ?? '') > created_at
  return attempt > 1 && isLater && !spec.after?.includes(task.workload)
}

/**
 * Finds an input in the saved outputs of an experiment's tasks: in the task that its path begins with, or else in the
 * first task that has the path. Throws ProblemError `node_unreachable`, or `conflict` if files of it may be unsaved.
 */
export async function locateInput(
  blobs: Pick<Blobs, 'open'>,
  tasks: readonly TaskRow[],
  { path = '' }: Pick<Input, 'path'>,
): Promise<{ view: TreeView; path: string; task: TaskRow } | undefined> {
  const [first = ''] = path.split('/', 1)
  const named = tasks.length > 1 ? tasks.filter((task) => taskName(task) === first) : []
  const inside = named.length ? path.slice(first.length + 1) : path
  for (const task of named.length ? named : tasks) {
    const tree = withFiles(task).artifacts
    const view = tree?.files ? await TreeView.ofOutputs(blobs, tree) : undefined
    const entry = inside ? await view?.find(inside) : undefined
    if (entry?.type !== 'file' || entry.outdated)
      checkSaved(task, `${path.slice(0, 200) || 'its outputs'} may be incomplete`)
    if (view && (inside === '' || entry)) return { view, path: inside, task }
  }
  return undefined
}
