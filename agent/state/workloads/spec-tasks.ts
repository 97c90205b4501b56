import type { WorkloadSpec } from '../../../contract/index.ts'
import { rankOf } from '../../../contract/workload/distributed.ts'
import type { TaskRow } from '../state.ts'

type SpecTask = Pick<TaskRow, 'role' | 'index' | 'resources' | 'gpu' | 'array_index' | 'rank'>

/** Returns the tasks of a spec, in rank order. A task of an array has its array index as its index. */
export function tasksOfSpec({
  type,
  roles,
  array,
}: Pick<WorkloadSpec, 'type' | 'roles' | 'array'>): SpecTask[] {
  return Object.entries(roles).flatMap(([role, { replicas, resources, gpu }]) => {
    const indices = array?.indices ?? Array.from({ length: replicas }, (_, index) => index)
    const first = rankOf({ type, roles }, role, 0)
    return indices.map((index) => ({
      role,
      index,
      resources,
      ...(gpu ? { gpu } : {}),
      ...(first === undefined ? {} : { rank: first + index }),
      ...(array ? { array_index: index } : {}),
    }))
  })
}
