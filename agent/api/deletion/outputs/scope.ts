import type { DeletionTarget } from '../../../../contract/data/deletion.ts'
import { samplerName } from '../../../../contract/flows/children.ts'
import { type Actor, ProblemError, taskName } from '../../../../contract/index.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { readFamily } from '../../../cluster-interface/recall.ts'
import { childrenOf, wholeFamily } from '../../../state/workloads/flows.ts'
import { mayStillWrite } from '../../../state/deletion/output-deletion.ts'
import { checkNotExpired } from '../../../state/deletion/retention.ts'
import type { State, TaskRow, WorkloadRow } from '../../../state/state.ts'
import { authorize, findExperiment, tasksOf } from '../../access/authorize.ts'
import { withArchived } from '../../workloads/archive.ts'
import { workloadTarget } from '../../../state/workloads/access.ts'

/** The tasks whose outputs a deletion examines. */
export interface Scope {
  readonly root: WorkloadRow
  /** Includes the archived ancestors and descendants of `root`. */
  readonly state: State
  readonly tasks: readonly { readonly row: WorkloadRow; readonly task: TaskRow }[]
  /** The best trials, and the workloads with active tasks. */
  readonly skipped: readonly WorkloadRow[]
}

/** Resolves and authorizes a target, and leaves archived workloads in the archive. Throws ProblemError. */
export async function scopeOf(cluster: Cluster, actor: Actor, target: DeletionTarget): Promise<Scope> {
  const { row: root, state: found } = await findExperiment(
    cluster,
    actor,
    'experiment:delete',
    target.ref,
    'strong',
  )
  if (root.build)
    throw new ProblemError('conflict', `${root.id} is a build, which can only be deleted as a whole.`)
  checkNotExpired(found, root, 'outputs')
  const state = await withFamily(cluster, found, root)
  const skipped = new Set(target.keep_best ? bestTrials(state, root, target.keep_best) : [])
  const family = wholeFamily(state, root).sort((a, b) => (a.id < b.id ? -1 : 1))
  const all = family
    .filter(
      ({ build, child, parent = '' }) =>
        !build && !(child?.name === samplerName && state.workloads.get(parent)?.spec.sweep),
    )
    .flatMap((row) => tasksOf(state, row).map((task) => ({ row, task })))
    .filter(({ task }) => [task.id, taskName(task), undefined].includes(target.task))
  if (target.task !== undefined && !all.length)
    throw new ProblemError('not_found', `Task ${target.task} not found in experiment ${root.name}.`)
  const active = new Set(all.filter(({ row, task }) => mayStillWrite(row, task)))
  if (active.size && active.size === all.length)
    throw new ProblemError(
      'conflict',
      `${root.name} is still active, so its next save would bring the files back.`,
      {
        hint: `Wait for its end, or delete them in the running task: \`submarine exec ${all[0]?.row.id} -- rm -r PATH\`.`,
      },
    )
  const tasks = all.filter(
    (one) => !active.has(one) && !lineageOf(state, one.row).some((row) => skipped.has(row)),
  )
  for (const { row } of tasks) authorize(actor, 'experiment:delete', workloadTarget(cluster.state(), row))
  for (const { row } of active) skipped.add(row)
  return { root, state, tasks, skipped: [...skipped] }
}

/** Returns a workload and its ancestors. */
export const lineageOf = (state: State, row: WorkloadRow | undefined): WorkloadRow[] =>
  row ? [row, ...lineageOf(state, state.workloads.get(row.parent ?? ''))] : []

async function withFamily(cluster: Cluster, found: State, root: WorkloadRow): Promise<State> {
  let state = found
  for (let id = root.parent; id; id = state.workloads.get(id)?.parent)
    state = withArchived(state, await cluster.archive().find('id', id))
  return withArchived(state, await readFamily(cluster, root.id))
}

/** Also returns the trials whose result is not recorded yet, because they may be better. */
function bestTrials(state: State, { id, name, spec }: WorkloadRow, count: number): WorkloadRow[] {
  const objective = spec.sweep?.objective
  const trials = childrenOf(state, id).filter(({ child }) => child.parameters)
  const sign = objective?.goal === 'maximize' ? -1 : 1
  const ranked = trials
    .filter(({ child }) => child.value !== undefined)
    .sort(
      (a, b) =>
        Number(b.state === 'Succeeded') - Number(a.state === 'Succeeded') ||
        sign * (Number(a.child.value) - Number(b.child.value)) ||
        Number(a.child.name) - Number(b.child.name),
    )
  if (ranked.length) return [...ranked.slice(0, count), ...trials.filter(({ child }) => !child.checked)]
  const why = objective
    ? `no trial has a value for ${objective.metric}`
    : 'it is not a sweep with an objective'
  throw new ProblemError('invalid_request', `${name} has no best trials, because ${why}.`, {
    hint: 'Leave out `--keep-best`, or delete the files of single trials.',
  })
}
