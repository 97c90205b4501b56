import { isBelow } from '../../../../contract/trees/path.ts'
import { mayBeFetching } from '../../../state/deletion/output-deletion.ts'
import { readersOf } from '../../../state/deletion/workload-deletion.ts'
import type { State, TaskRow, WorkloadRow } from '../../../state/state.ts'
import { locateInput } from '../../../store/trees/inputs.ts'
import { locateOutput } from '../../../store/trees/output-names.ts'
import { TreeReader } from '../../../store/trees/reader.ts'
import type { Match, Split } from '../../../store/trees/split.ts'
import { tasksOf } from '../../access/authorize.ts'
import type { ServiceDeps } from '../../context.ts'

/** Returns the IDs of the active jobs that read outputs of `rows`, but certainly none that these splits remove. */
export async function unaffectedReaders(
  deps: ServiceDeps,
  state: State,
  rows: readonly WorkloadRow[],
  trees: readonly { readonly row: WorkloadRow; readonly split: Split }[],
): Promise<string[]> {
  const byId = new Map(rows.map((row) => [row.id, row]))
  const known = new Map<string, boolean>()
  const isUnaffected = async ({ spec, awaits_jobs }: WorkloadRow) => {
    if (awaits_jobs && byId.has(spec.resume ?? '')) return false
    for (const { experiment, path = '' } of spec.inputs ?? []) {
      const row = byId.get(experiment)
      if (!row) continue
      const key = `${experiment}/${path}`
      if (!known.has(key)) {
        const matches = trees.flatMap((one) => (one.row.id === experiment ? one.split.matches : []))
        known.set(key, await staysIntact(deps, tasksOf(state, row), path, matches).catch(() => false))
      }
      if (!known.get(key)) return false
    }
    return true
  }
  const ids: string[] = []
  for (const one of readersOf(state, rows))
    if (!one.flow && !one.session?.tensorboard && !mayBeFetching(state, one) && (await isUnaffected(one)))
      ids.push(one.id)
  return ids
}

async function staysIntact(
  { blobs }: ServiceDeps,
  tasks: readonly TaskRow[],
  input: string,
  matches: readonly Match[],
): Promise<boolean> {
  const found = await locateInput(blobs, tasks, { path: input })
  // A name such as logs~output can be a second name of a match.
  if (!found?.path || found.path.includes('~')) return false
  const overlaps = ({ path }: Match) =>
    path === null || path === found.path || isBelow(path, found.path) || isBelow(found.path, path)
  if (matches.some(overlaps)) return false
  // A symlink above, at or below the path could lead to a match.
  const reader = await TreeReader.open(blobs, found.view.tree)
  const located = await locateOutput(found.path, found.view.rootOf)
  const top = located && (await reader.get(located.join('/')))
  if (top?.type !== 'directory') return top?.type === 'file'
  for await (const { entry } of reader.below(top.path)) if (entry.type === 'symlink') return false
  return true
}
