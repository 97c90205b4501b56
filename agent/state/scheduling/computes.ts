import { type Actor, permits } from '../../../contract/index.ts'
import { localClusterNames } from '../../../contract/kinds/compute.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import { resourceRefs, resourceTarget, workloadRefs } from '../core/references.ts'
import { type ResourceRow, type State, theCluster, type WorkloadRow } from '../state.ts'

export type ComputeRow = ResourceRow<SpecOf<'compute'>>

export const computesOf = (state: Pick<State, 'resources'>) =>
  resourceRefs.find(state.resources, 'kind:compute') as ComputeRow[]

/** Returns the name without its owner. It is unique, and `spec.cluster` holds it. */
export const computeName = ({ id }: Pick<ResourceRow, 'id'>): string => id.slice(id.indexOf('/') + 1)

/** Looks up a compute cluster by its name or ID. */
export const computeOf = (state: Pick<State, 'resources'>, ref: string): ComputeRow | undefined =>
  computesOf(state).find((row) => row.id === ref || computeName(row) === ref)

/** Returns the workloads on a compute cluster that have not ended. */
export const activeOn = (state: Pick<State, 'workloads'>, row: ResourceRow): WorkloadRow[] =>
  workloadRefs.find(state.workloads, `compute:${computeName(row)}`)

/** Whether a node supervises a task on a compute cluster. An ended task counts, because its job must be deleted. */
export const supervises = (state: State, node: string, row: ResourceRow): boolean =>
  state.tasks.some(
    (task) => task.node === node && state.workloads.get(task.workload)?.spec.cluster === computeName(row),
  )

/** Returns the ID that marks our jobs on compute clusters. */
export function jobOwner({ cluster }: Pick<State, 'cluster'>): string {
  const row = cluster.get(theCluster)
  return row?.compute_owner ?? row?.id ?? ''
}

export const isLocal = (name: string): boolean => localClusterNames.includes(name)

/** Returns a compute cluster if the actor may run work on it. */
export function usableCompute(state: State, actor: Actor | undefined, name: string): ComputeRow | undefined {
  const row = computeOf(state, name)
  return row && actor && permits(actor, 'compute:read', resourceTarget(row)) ? row : undefined
}
