import type { RunState, StoredReason } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { Eviction, StoredOutput } from '../state.ts'
import type { Place } from '../workloads/commands.ts'
import type { Suspension, UnsavedFiles } from '../workloads/rows.ts'

/** Commands that report on attempts, or end them early. */
export type AttemptCommand =
  | Preempt
  | SuspensionCommand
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
  /** Ends attempts on unreachable nodes, and places their successors. */
  | { type: 'task.replace'; lost: readonly LostAttempt[]; places: readonly Place[] }
  | TaskReport
  /** One node's reports on several attempts, from about the same time. */
  | { type: 'task.reports'; reports: readonly TaskReport[] }
  /** Publishes a sync of a running attempt's outputs, in place of the tree `replaces`. */
  | {
      type: 'task.synced'
      task: string
      attempt: number
      node: string
      outputs: StoredOutput
      replaces: string | null
    }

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

type OfAttempt = { task: string; attempt: number }

/** No node passes the test before the cluster has state level 5, so older agents never get these. */
export type SuspensionCommand =
  | { type: 'node.suspend_test'; node: string; driver: string; failure: string | null }
  /** Asks to suspend an idle replica. */
  | { type: 'task.suspend'; task: string }
  /** The node asks for the memory to save the GPU state to. */
  | ({ type: 'task.reserve' } & OfAttempt & Pick<Suspension, 'memory' | 'gpu_memory' | 'pids'>)
  /** The task is frozen with this many bytes of memory, and its GPU is free. */
  | ({ type: 'task.suspended'; memory: number } & OfAttempt)
  | ({ type: 'task.wake'; restart?: boolean } & OfAttempt)
  | ({ type: 'task.restored' } & OfAttempt)
  /** Takes the action that the suspension had replaced. With `phase`, this applies only in that one. */
  | ({ type: 'task.fall_back'; cause?: Message | undefined; phase?: Suspension['phase'] } & OfAttempt)

/** Commands about outputs that are not stored. */
export type UnsavedCommand =
  /** Asks the nodes to save the unsaved files of a workload. */
  | { type: 'workload.save'; id: string }
  /** Asks the nodes to delete the unsaved files of some attempts, or only those at `path`. */
  | {
      type: 'workload.delete_unsaved'
      id: string
      attempts: readonly { readonly task: string; readonly attempt: number }[]
      path?: string | undefined
    }
  /** A node reports the unsaved files that it has of an attempt. `handled` is the ID of the request that it has finished. */
  | {
      type: 'task.unsaved'
      task: string
      attempt: number
      node: string
      files: number
      bytes: number
      torn: boolean
      handled?: number | undefined
      cause?: string | undefined
      /** The node has deleted the files, because their owner had filled its disk. */
      discarded?: true | undefined
    }
  /** Publishes outputs with more files. `complete`: none is left on the node. `intact`: none had disappeared from it. */
  | {
      type: 'task.saved'
      task: string
      attempt: number
      outputs: StoredOutput
      complete: boolean
      intact: boolean
    }

/** A node's observation of an attempt. Duplicate and late reports have no effect. */
export interface TaskReport {
  readonly type: 'task.report'
  readonly task: string
  readonly attempt: number
  readonly node: string
  readonly state: Extract<RunState, 'Starting' | 'Running' | 'Succeeded' | 'Failed' | 'Stopped'>
  readonly reason?: StoredReason
  /** The command has ended in this state. A final report follows when its outputs are saved. */
  readonly early?: true
  /** With `early`: the attempt needs only its disk from now on. */
  readonly saving?: true
  readonly token_sha256?: string
  readonly login_sha256?: string
  /** The host's boot ID. It is sent when the node announces the start. */
  readonly boot_id?: string
  readonly exit_code?: number | null
  /** A process of the attempt was killed for lack of memory. */
  readonly oom_killed?: true
  /** The isolation that an external engine gave the attempt. */
  readonly isolation?: 'container' | 'none'
  /** The external engine's ID of the container that is about to run the command. Only the first one counts. */
  readonly instance?: string
  /** Digest of the image it runs, as the engine names it. */
  readonly image_id?: string
  readonly started_at?: string
  readonly finished_at?: string
  readonly artifacts?: StoredOutput | null
  readonly log?: StoredOutput | null
  /** The end of the log could not be written. */
  readonly log_truncated?: true
  /** All warnings about the attempt so far. */
  readonly warnings?: readonly Message[]
  readonly metrics?: StoredOutput | null
  readonly results?: Readonly<Record<string, number>>
  /** The files that `artifacts` lacks, and that stay on the node. */
  readonly unsaved?: Pick<UnsavedFiles, 'files' | 'bytes' | 'torn' | 'outcome'>
}
