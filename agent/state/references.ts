import type { State, WorkloadRow } from './state.ts'
import { TableIndex } from './table-index.ts'

/** Workloads by the things that they refer to. */
export const workloadRefs = new TableIndex<WorkloadRow>(({ parent }) =>
  parent ? [`workload:${parent}`] : [],
)

/** Returns the children of a workload, their children, and so on. Archived workloads are not included. */
export function descendantsOf(state: Pick<State, 'workloads'>, id: string): WorkloadRow[] {
  return workloadRefs
    .find(state.workloads, `workload:${id}`)
    .flatMap((row) => [row, ...descendantsOf(state, row.id)])
}
