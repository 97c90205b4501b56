import type { StoredReason, UserActor } from '../../../contract/index.ts'
import type { Progress } from '../../../contract/flows/children.ts'
import type { Document } from '../../../contract/flows/document.ts'
import type { ChildChange } from './commands.ts'
import type { ChildRow, FlowRow } from '../../state/workloads/flows.ts'
import type { ChildOf, Ending, State } from '../../state/state.ts'

export interface Flow {
  readonly state: State
  readonly row: FlowRow
  readonly children: readonly ChildRow[]
}

export interface Decision {
  readonly progress: Omit<Progress, 'total' | 'counts'>
  readonly start?: readonly ChildOf[]
  readonly stop?: readonly { readonly id: string; readonly reason: StoredReason }[]
  /** Takes effect when no child is active. */
  readonly end?: Ending
}

/** An experiment to submit, or the result of a step that needs none. */
export type Start =
  { document: Document } | { type: 'register' | 'deploy'; reason: StoredReason; model?: string }

/** The part of the controller that differs between pipelines and sweeps. */
export interface Driver {
  /** Reads what the state does not know about the children yet: their files or their metrics. */
  observe(flow: Flow): Promise<ChildChange[]>
  /** A pure function. `now` is in milliseconds. */
  decide(flow: Flow, now: number): Decision
  start(flow: Flow, child: ChildOf, actor: UserActor): Start | Promise<Start>
}
