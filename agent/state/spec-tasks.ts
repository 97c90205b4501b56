import type { WorkloadSpec } from '../../contract/index.ts'
import type { TaskRow } from './state.ts'

type SpecTask = Pick<TaskRow, 'role' | 'index' | 'resources' | 'gpu' | 'array_index'>

/** Returns the tasks of a spec, in rank order. A task of an array has its array index as its index. */
export function tasksOfSpec({ roles, array }: Pick<WorkloadSpec, 'roles' | 'array'>): SpecTask[] {
  return Object.entries(roles).flatMap(([role, { replicas, resources, gpu }]) => {
    const indices = array?.indices ?? Array.from({ length: replicas }, (_, index) => index)
    return indices.map((index) => ({
      role,
      index,
      resources,
      ...(gpu ? { gpu } : {}),
      ...(array ? { array_index: index } : {}),
    }))
  })
}
