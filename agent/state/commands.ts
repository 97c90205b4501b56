import type { SourceOutputs } from './rows/workloads.ts'
import type {
  Actor,
  ExperimentPatch,
  Inventory,
  ProblemCode,
  ProblemError,
  Resources,
  RunState,
  RuntimeName,
  StoredReason,
  WorkloadKind,
  WorkloadSpec,
} from '../../contract/index.ts'
import type { Warning } from './rows/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import type { KindCommand } from '../kinds/commands.ts'
import type { Origin } from './audit/origin.ts'
import type { AttemptCommand, LostAttempt } from './commands/attempt.ts'
import type { AuthorityCommand } from './commands/ca.ts'
import type { AuditCommand } from './commands/audit.ts'
import type { IdentityCommand } from './commands/identity.ts'
import type { KerberosCommand } from './commands/kerberos.ts'
import type { MonitoringCommand } from './commands/monitoring.ts'
import type { NodeCommand } from './commands/node.ts'
import type { ImageCommand } from './commands/image.ts'
import type { QueueCommand } from './commands/queues.ts'
import type { BackupCommand } from './commands/backups.ts'
import type { TrackingCommand } from './commands/tracking.ts'
import type { UserCommand } from './commands/users.ts'
import type { PolicyCommand } from './commands/policy.ts'
import type { Idempotency, ResourceCommand, TrashCommand } from './commands/resources.ts'
import type { UpgradeCommand } from './commands/upgrade.ts'
import type { Archived, BlobRow, ChildOf, EventRow, FlowOf, StoredOutput, TableName } from './state.ts'
import type { OutputStorageCommand } from './commands/output-storage.ts'
import type { PublicAccessFields } from './rows/public-access.ts'
import type { HoldersCommand } from './commands/holders.ts'
import type { OutputDeletionCommand } from './commands/output-deletion.ts'
import type { UnsavedCommand } from './commands/unsaved.ts'
import type { UnsavedFiles } from './rows/workloads.ts'

/**
 * Every change to the replicated state. Times, IDs and digests are part of the command, so all members reach the same
 * result. A member stops when it meets an unknown version or type.
 */
export type Command =
  | {
      type: 'cluster.create'
      id: string
      name: string
      ca: string
      sealed_ca_key: string
      /** `must_change`: the password is a one-time one. */
      admin: { name: string; password_hash: string; must_change?: boolean }
      node: { name: string; address: string; state_level?: number }
    }
  | { type: 'joinToken.create'; sha256: string; expires_at: string }
  /** `state_level` needs level 4. */
  | {
      type: 'node.join'
      token_sha256: string
      name: string
      address: string
      tie_breaker?: true
      state_level?: number
    }
  | {
      type: 'node.report'
      node: string
      address: string
      gateway_port?: number
      inventory: Inventory
      /** Kernel's boot id. */
      boot_id?: string
      allocatable: Resources
      gpus: readonly string[]
    }
  /** Records the result of comparing the node's state replica with the others. */
  /** The result of a node's self-test. `cause` is null if it passed. */
  | { type: 'node.health'; node: string; cause: Message | null }
  | { type: 'node.replica'; node: string; differs: boolean; text: Message }
  /** `force` removes the node even if it runs tasks or holds the only copy of some data. */
  | { type: 'node.remove'; node: string; force: boolean }
  /** The leader reports that a node has been unreachable for `silent_ms`, or is reachable again. */
  | { type: 'node.liveness'; node: string; unreachable: boolean; silent_ms: number }
  /** Sets the maximum number of voters. */
  | { type: 'cluster.voters'; most: number }
  /** Stores a cluster setting, or removes it if there is no value. It needs state level 4. */
  | { type: 'cluster.configure'; name: string; value?: unknown }
  /** A new leader announces itself. */
  | { type: 'cluster.lead'; node: string }
  /** Replaces the open warnings. */
  | { type: 'cluster.warnings'; warnings: readonly Warning[] }
  | {
      type: 'workload.create'
      kind: WorkloadKind
      id: string
      parent?: string
      child?: ChildOf
      flow?: FlowOf
      resume_notes?: readonly Message[]
      /** Ignored below state level 4. */
      warnings?: readonly Message[] | undefined
      spec: WorkloadSpec
      owner: string
      idempotency?: Idempotency
    }
  /** `if_version` is the version that the workload is shown with. */
  | {
      type: 'workload.edit'
      id: string
      patch: ExperimentPatch
      if_version?: number
      /** The new spec of a pending job, and `editBaseOf` the old one. */
      request?: { spec: WorkloadSpec; base: string }
      while_pending?: boolean
    }
  /** Sets the new total time limit, in seconds. `while_pending`: no task was running when that was checked. */
  | { type: 'workload.extend'; id: string; timeout_seconds: number; while_pending?: boolean }
  /** `finished_at` is that of the row that `spec` was derived from. */
  | {
      type: 'workload.retry_job'
      id: string
      spec: WorkloadSpec
      finished_at: string | null
      force: boolean
      idempotency?: Idempotency | undefined
    }
  | { type: 'workload.warn_of_limit'; id: string; ends_at: string }
  | { type: 'workload.stop'; id: string; force?: boolean; reason?: StoredReason }
  | {
      type: 'workload.delete'
      id: string
      if_version?: number
      /** Set for a user's deletion, which respects pins and dependants. `force` also fails the `flows`. */
      plan?: { trash: boolean; force: boolean; flows?: readonly string[] }
    }
  /** Takes a workload and its descendants out of the trash. */
  | { type: 'workload.restore'; id: string; entry: string }
  /** Adds warnings to a job that resumes another. */
  | { type: 'workload.resume_notes'; id: string; notes: readonly Message[] }
  | { type: 'workload.model_notes'; id: string; notes: readonly Message[] }
  /** Moves finished workloads from memory to the archive. */
  | { type: 'workloads.archive'; ids: readonly string[] }
  /** Starts a new day of event retention, so that the oldest day expires. */
  | { type: 'events.day' }
  /** Restores an archived workload. `read_at` is the last entry that was applied before the archive was read. */
  | {
      type: 'workload.recall'
      record: Archived
      /** Further workloads. */
      more?: readonly Archived[]
      read_at: number
    }
  /** Updates the pending reason of a workload that waits for other jobs. */
  | { type: 'workload.await_jobs'; id: string }
  /** Ends that wait, unless one of the jobs no longer has the version that was `seen`. */
  | {
      type: 'workload.end_wait'
      id: string
      seen: readonly (readonly [id: string, version: number])[]
      result: { failure: StoredReason } | { pinned: Partial<WorkloadSpec>; resume_notes?: readonly Message[] }
    }
  /** Records the pending reason of a workload that the planner could not place. */
  | { type: 'workload.wait'; id: string; reason: StoredReason }
  | Place
  /** Ends attempts on unreachable nodes, and places their successors. */
  | { type: 'task.replace'; lost: readonly LostAttempt[]; places: readonly Place[] }
  | TaskReport
  /** One node's reports on several attempts, from about the same time. */
  | { type: 'task.reports'; reports: readonly TaskReport[] }
  | AttemptCommand
  | UnsavedCommand
  | OutputDeletionCommand
  | AuditCommand
  | AuthorityCommand
  | MonitoringCommand
  | NodeCommand
  | ImageCommand
  | QueueCommand
  | UserCommand
  | PolicyCommand
  | KerberosCommand
  | IdentityCommand
  | ResourceCommand
  | TrashCommand
  | KindCommand
  | { type: 'publicAccess.update'; change: Partial<PublicAccessFields> }
  | BackupCommand
  | OutputStorageCommand
  | TrackingCommand
  | UpgradeCommand
  /** `by`: who uploaded it. */
  | {
      type: 'blob.create'
      sha256: string
      bytes: number
      holders: readonly string[]
      by?: string
      tree?: BlobRow['tree']
      fingerprint?: string
      /** The bytes of a tree with `from_outputs` that the user already pays for. */
      paid?: number
      /** The outputs that a tree with `from_outputs` was taken from. */
      outputs?: SourceOutputs
    }
  /** Deletes the uploads that are unreferenced and were not used since `unused_since`. */
  | { type: 'blobs.forget'; sha256s: readonly string[]; unused_since: string }
  /** Stops charging a user for uploads. `heir` is another user whose workload, possibly archived, uses the upload. */
  | { type: 'blobs.release'; user: string; uploads: readonly { sha256: string; heir: string | null }[] }
  /** Publishes a sync of a running attempt's outputs, in place of the tree `replaces`. */
  | {
      type: 'task.synced'
      task: string
      attempt: number
      node: string
      outputs: StoredOutput
      replaces: string | null
    }
  | HoldersCommand

export type CommandOf<T extends Command['type']> = Extract<Command, { type: T }>

/** The actor of the commands that the cluster proposes by itself. */
export const system: Actor = { kind: 'system' }

interface Place {
  type: 'workload.place'
  id: string
  placements: readonly Placement[]
  /** The workload's `edits` when this was planned. */
  edits?: number
}

export interface Placement {
  readonly task: string
  /** The attempt this placement begins: the task's last attempt + 1, or the command is refused. */
  readonly attempt: number
  readonly node: string
  readonly runtime: RuntimeName
  readonly gpus: readonly string[]
  /** The task goes before higher priorities, because it has waited for days. */
  readonly overdue?: true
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
  /** All warnings about the attempt so far. Ignored below state level 4. */
  readonly warnings?: readonly Message[]
  readonly metrics?: StoredOutput | null
  readonly results?: Readonly<Record<string, number>>
  /** The files that `artifacts` lacks, and that stay on the node. */
  readonly unsaved?: Pick<UnsavedFiles, 'files' | 'bytes' | 'torn' | 'outcome'>
}

/** A log entry: the command, its actor, and the time on the proposer's clock. */
export interface Entry {
  readonly v: 1
  readonly at: string
  readonly actor: Actor
  readonly command: Command
  /** Set for commands that are recorded in the audit log. */
  readonly origin?: Origin
}

export type Outcome = { readonly value: unknown } | { readonly problem: ProblemError }

/** The values that commands return to their proposers. */
export interface Results {
  'node.join': { member: number; node: string }
  /** `made` is an earlier workload's id when the idempotency key was seen before. */
  'workload.create': { id: string; made: boolean }
  /** The effect on the queue position, if the workload has one. */
  'workload.edit': 'kept' | 'reset' | null
  'workload.extend': Results['workload.edit']
  /** The ID of the new trash entry, if there is one. */
  'workload.delete': string | null
  'user.sync': { name: string }
  /** The IDs of the new trash entries. */
  'workload.delete_outputs': readonly string[]
  'build.ensure': { id: string }
  'model.register': { version: number }
  'model.restore_version': { id: string }
  'tracking.append': { index: number }
  /** The problem code of each rejected report, or null if it was accepted. */
  'task.reports': readonly (ProblemCode | null)[]
}
export type ResultOf<C extends Command> = C['type'] extends keyof Results ? Results[C['type']] : null

/** One applied entry, as watchers see it. */
export interface Applied {
  readonly index: number
  /** Keys of changed rows by table; a key missing from the new state was deleted. */
  readonly changed: ReadonlyMap<TableName, ReadonlySet<string>>
  readonly events: readonly EventRow[]
  /** The workloads whose only change is a move to or from the archive. */
  readonly archived?: ReadonlySet<string>
  /** The whole state was replaced by a snapshot: watchers must start over. */
  readonly restored?: true
}
