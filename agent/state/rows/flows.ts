import type { StoredReason } from '../../../contract/index.ts'
import type { Progress } from '../../../contract/flows/children.ts'
import type { Document } from '../../../contract/flows/document.ts'
import type { TrialValues } from '../../../contract/flows/sweep.ts'
import type { JobScriptDefault } from '../../../contract/job-script/stored.ts'

/** Marks a pipeline or a sweep. See docs/decisions/0028-flows.md. */
export interface FlowOf extends JobScriptDefault {
  /** Its templates are expanded, and its code is fetched. */
  readonly document: Document
  /** The digests of the uploads that the document names. */
  readonly uploads: readonly string[]
  /** The scopes of the token that submitted it. Its children get no more access. */
  readonly scopes?: readonly string[]
  /** Set if a session's login wrote the document. A retry by its owner then keeps that session's limits. */
  readonly by_session?: true
  /** How many children it has, in memory and in the archive. */
  readonly children: number
  readonly progress: Progress
  /** The sampler's parameters for the next trial. */
  readonly suggestion?: { readonly number: number; readonly parameters: TrialValues }
  /** Set when an object that it needs is deleted by force. It then fails instead of starting another child. */
  readonly blocked?: StoredReason
}

/** Marks a step, a trial or a sampler. */
export interface ChildOf {
  /** Unique among the children of its parent that have not been replaced. */
  readonly name: string
  readonly parameters?: TrialValues
  /** It has ended, and its parent has recorded `value` or `failure`. */
  readonly checked?: true
  readonly value?: number
  /** The run that logged `value`. */
  readonly run?: { readonly id: string; readonly name: string }
  /** Why a step counts as failed although its tasks succeeded. */
  readonly failure?: StoredReason
  /** The metric at each step where early stopping compares trials. null stands for NaN and the infinities. */
  readonly rungs?: readonly (number | null)[]
  readonly pruned?: true
  readonly replaced?: true
  /** The sweep or pipeline that a retry could not resume, and its field that had changed. */
  readonly restarted?: { readonly earlier: string; readonly field: string }
  /** The version that a step has registered, as OWNER/NAME@VERSION. */
  readonly model?: string
}

/** The final state of a workload without tasks. */
export interface Ending {
  readonly state: 'Succeeded' | 'Failed' | 'Stopped'
  readonly reason: StoredReason | null
}
