import { isFinal, ProblemError, type RunState } from '../../../contract/index.ts'
import type { Sweep } from '../../../contract/flows/sweep.ts'
import { descendantsOf, workloadRefs } from '../core/references.ts'
import type { ChildOf, FlowOf, State, WorkloadRow } from '../state.ts'
import { type Document, omitFields } from '../../../contract/flows/document.ts'

export type FlowRow = WorkloadRow & { readonly flow: FlowOf }
export type ChildRow = WorkloadRow & { readonly child: ChildOf }

export const isFlow = (row: WorkloadRow | undefined): row is FlowRow => !!row?.flow
export const isCurrentChild = (row: WorkloadRow): row is ChildRow => !!row.child && !row.child.replaced

/** Returns the children of a flow, without those that are replaced or archived. */
export const childrenOf = ({ workloads }: State, id: string): ChildRow[] =>
  workloadRefs.find(workloads, `workload:${id}`).filter(isCurrentChild)

/** Returns the children of a flow that a retry has replaced, without those that are archived. */
export const replacedChildrenOf = ({ workloads }: State, id: string): ChildRow[] =>
  workloadRefs.find(workloads, `workload:${id}`).filter((row): row is ChildRow => !!row.child?.replaced)

export const hasResult = ({ objective }: Sweep, { state, child }: ChildRow): boolean =>
  state === 'Succeeded' && (!objective || child.value !== undefined)

export const childState = ({ state, child }: ChildRow): RunState => (child.failure ? 'Failed' : state)

/** Whether a workload belongs to a flow that has not ended. It is then not archived, because its row is the flow's memory. */
export function isInActiveFlow(state: State, { parent }: WorkloadRow): boolean {
  const row = state.workloads.get(parent ?? '')
  return isFlow(row) && (!isFinal(row.state) || isInActiveFlow(state, row))
}

/** Returns a workload and its descendants. Throws ProblemError `busy` if one of them is archived. */
export function wholeFamily(state: State, root: WorkloadRow): WorkloadRow[] {
  const family = [root, ...descendantsOf(state, root.id)]
  if (
    family.filter(({ child }) => child).length - (root.child ? 1 : 0) <
    family.reduce((sum, { flow }) => sum + (flow?.children ?? 0), 0)
  )
    throw new ProblemError('busy', `${root.name} is being restored from the archive.`)
  return family
}

/** After the wait, the other jobs may be deleted. */
export const documentToRepeat = ({ document }: FlowOf, awaitsJobs: boolean | undefined): Document =>
  awaitsJobs === false ? omitFields(document, ['after']) : document
