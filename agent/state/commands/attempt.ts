import type { StoredReason } from '../../../contract/index.ts'
import type { Eviction } from '../state.ts'

/** Commands that end attempts early, or report their condition. */
export type AttemptCommand =
  | Preempt
  /** Evicts tasks, each with its whole gang. */
  | {
      type: 'workload.evict'
      id: string
      tasks: readonly string[]
      eviction: Omit<Eviction, 'at' | 'grace_seconds'> & { readonly grace_seconds?: number }
    }
  | LostAttempt
  /** Frees capacity for a later `task.replace`. */
  | { type: 'task.preempt_to_replace'; lost: readonly LostAttempt[]; preemption: Preempt }
  /** Asks to continue an attempt that its node paused `seconds` ago. */
  | { type: 'task.resume'; task: string; attempt: number; seconds: number }
  /** Moves the supervision of a workload's remote tasks from one node to another. */
  | { type: 'task.adopt'; workload: string; from: string; node: string }
  /** Reports how long a task, or its GPUs if it has any, has been idle. 0 means that it is busy again. */
  | { type: 'task.idle'; task: string; attempt: number; idle_seconds: number }
  /** Reports whether the server of an attempt passes its health check. `context` is a model server's, in tokens. */
  | { type: 'task.server'; task: string; attempt: number; port: number; ready: boolean; context?: number }

/**
 * Marks an attempt as lost. With `unstarted`, this applies only if the node never announced the start. With `resumes`,
 * it applies only if the task has been resumed exactly that often.
 */
export interface LostAttempt {
  type: 'task.lost'
  task: string
  attempt: number
  reason: StoredReason
  unstarted?: boolean
  resumes?: number
}

/** A pending workload preempts others. `nominate` says where it will be placed afterwards. */
interface Preempt {
  type: 'workload.preempt'
  /** The workload's `edits` when this was planned. */
  edits?: number
  id: string
  victims: readonly Victim[]
  reason: StoredReason
  nominate?: readonly { readonly task: string; readonly node: string; readonly gpus: readonly string[] }[]
}

/** A workload to preempt. For an array, `tasks` selects some of its tasks. */
export interface Victim {
  readonly workload: string
  readonly tasks?: readonly string[]
}
