// Training code expects a shared file system: one rank writes a checkpoint, and all ranks read it.
import type { State } from '../../state/state.ts'
import type { Blobs } from '../../store/store.ts'
import { readManifest } from '../../store/trees/manifest.ts'
import type { Attempt } from '../attempt/attempt.ts'
import { type Inheritance, inheritanceOf } from './restore.ts'
import { isEventFile } from '../attempt/output-rules.ts'

/**
 * Returns the saved outputs of the other ranks, in the order to restore them: rank 0 comes last and so takes
 * precedence. `fallback` has each rank's previous sync where one is retained, and `olderSync` is one of those.
 */
export function inheritanceOfPeers(
  { task, workload }: Pick<Attempt, 'task' | 'workload'>,
  { tasks }: Pick<State, 'tasks'>,
) {
  const ids = task.rank === undefined ? [] : workload.tasks.filter((id) => id !== task.id)
  const peers = ids.flatMap((id) => tasks.get(id) ?? []).toSorted((a, b) => (b.rank ?? 0) - (a.rank ?? 0))
  const all = peers.map(inheritanceOf)
  return {
    newest: all.flatMap(([newest]) => newest ?? []),
    fallback: all.flatMap((choices) => choices.at(-1) ?? []),
    olderSync: all.findLast((choices) => choices.length > 1)?.at(-1),
  }
}

/** A copy of another rank's TensorBoard files would be collected as this task's metrics. */
export function withoutEventFiles({ attempt, tree }: Inheritance, blobs: Pick<Blobs, 'open'>): Inheritance {
  async function* entries() {
    for await (const entry of readManifest(blobs, tree)) if (!isEventFile(entry)) yield entry
  }
  const filtered = { ...tree, entries }
  return { attempt, tree: filtered }
}
