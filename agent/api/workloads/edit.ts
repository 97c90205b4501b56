import { type Actor, type Experiment, type ExperimentPatch, isFinal } from '../../../contract/index.ts'
import { hasChanges } from '../../../contract/workload/changes.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { continuedFrom } from '../../state/tasks/attempts.ts'
import { checkEditable, editBaseOf } from '../../state/workloads/pending-edit.ts'
import { experimentFor, experimentsNamed, isOthersName, tasksOf } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { changedSpec } from './changes.ts'
import { checkSameRanks } from './resume/checks.ts'
import { proposeUnlessDelaying } from './extension.ts'
import { viewOf } from './submit.ts'

/** Updates the notes of an experiment and the request of a pending job, all or nothing. Throws ProblemError. */
export async function edit(
  deps: ServiceDeps,
  actor: Actor,
  ref: string,
  { description, tags, pinned, ...changes }: ExperimentPatch,
  ifVersion: number | undefined,
): Promise<Experiment> {
  const { cluster } = deps
  const command = {
    type: 'workload.edit',
    patch: { description, tags, pinned },
    if_version: ifVersion,
  } as const
  if (!hasChanges(changes)) {
    const { id } = await experimentFor(cluster, actor, 'experiment:edit', ref)
    await cluster.propose({ ...command, id }, actor)
    return viewOf(cluster.state(), id)
  }
  await cluster.barrier()
  const row = await experimentFor(cluster, actor, 'experiment:edit', await preferActive(cluster, actor, ref))
  checkEditable(cluster.state(), row)
  const request = { base: editBaseOf(row), spec: await changedSpec(deps, actor, row, changes) }
  const hasFiles = tasksOf(cluster.state(), row).some((task) => continuedFrom(task.past)?.artifacts?.files)
  checkSameRanks(row.spec, request.spec, hasFiles)
  return proposeUnlessDelaying(deps, actor, row, { ...command, id: row.id, request })
}

/** Runs from one directory share a name. If only one of them is active, the user means that one. */
export async function preferActive(cluster: Cluster, actor: Actor, ref: string): Promise<string> {
  const { rows } = await experimentsNamed(cluster, actor, ref)
  const [only, second] = rows.filter(
    (row) => !row.session && !isFinal(row.state) && !isOthersName(actor, ref, row),
  )
  return only && !second ? only.id : ref
}
