import type { StoredReason, WorkloadSpec } from '../../../contract/index.ts'
import type { ChildOf, Ending, FlowOf } from '../../state/workloads/rows.ts'

export type ChildChange = Partial<ChildOf> & { readonly id: string }

export type FlowCommand =
  /** Records what the controller has found. `if_version` refuses the findings of a former leader. */
  | {
      type: 'flow.update'
      id: string
      if_version: number
      progress?: FlowOf['progress']
      reason?: StoredReason | null
      changes?: readonly ChildChange[]
      end?: Ending | undefined
    }
  | { type: 'flow.suggest'; id: string; suggestion: NonNullable<FlowOf['suggestion']> }
  /** Records a child that has no tasks: an action that was performed, or a submission that was refused. */
  | { type: 'flow.record'; id: string; parent: string; child: ChildOf; spec: WorkloadSpec; end: Ending }
  | {
      type: 'workload.retry'
      id: string
      flow: FlowOf
      code: WorkloadSpec['code']
      sweep?: WorkloadSpec['sweep']
    }
