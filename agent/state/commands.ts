import {
  type Actor,
  type ExperimentPatch,
  type Inventory,
  type ProblemCode,
  ProblemError,
  type StoredReason,
  type Resources,
  type RunState,
  type RuntimeName,
  type WorkloadKind,
  type WorkloadSpec,
} from '../../contract/index.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import type { Origin } from './audit/origin.ts'
import type { AttemptCommand } from './commands/attempt.ts'
import type { AuthorityCommand } from './commands/ca.ts'
import type { AuditCommand } from './commands/audit.ts'
import type { IdentityCommand } from './commands/identity.ts'
import type { KerberosCommand } from './commands/kerberos.ts'
import type { MonitoringCommand } from './commands/monitoring.ts'
import type { NodeCommand } from './commands/node.ts'
import type { ImageCommand } from './commands/image.ts'
import type { QueueCommand } from './commands/queues.ts'
import type { UserCommand } from './commands/users.ts'
import type { PolicyCommand } from './commands/policy.ts'
import type { Idempotency, ResourceCommand, SelectEnvironment } from './commands/resources.ts'
import type { UpgradeCommand } from './commands/upgrade.ts'
import type { Archived, EventRow, StoredOutput, TableName } from './state.ts'

/**
 * Every change to the replicated state. Time, ids and digests travel inside the command, so every member applies it
 * to the same end. A member that meets a version or type it does not know stops instead of skipping it.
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
      node: { name: string; address: string }
    }
  | { type: 'joinToken.create'; sha256: string; expires_at: string }
  | { type: 'node.join'; token_sha256: string; name: string; address: string }
  | {
      type: 'node.report'
      node: string
      address: string
      inventory: Inventory
      /** Kernel's boot id. */
      boot_id?: string
      allocatable: Resources
      gpus: readonly string[]
    }
  /** Its copy of the state was compared with the others': what is wrong with it, or that nothing is any more. */
  | { type: 'node.replica'; node: string; differs: boolean; text: Message }
  /** `force`: although it runs tasks, or holds the only copy of something. */
  | { type: 'node.remove'; node: string; force: boolean }
  /** The leader tells that a node fell silent, so many ms ago, or is heard again. */
  | { type: 'node.liveness'; node: string; unreachable: boolean; silent_ms: number }
  /** So many hosts vote at most. */
  | { type: 'cluster.voters'; most: number }
  /** A new leader tells that it is one. */
  | { type: 'cluster.lead'; node: string }
  | {
      type: 'workload.create'
      kind: WorkloadKind
      id: string
      parent?: string
      spec: WorkloadSpec
      owner: string
      idempotency?: Idempotency
    }
  /** `if_version` is the version that the workload is shown with. */
  | { type: 'workload.edit'; id: string; patch: ExperimentPatch; if_version?: number }
  /** So long in all. */
  | { type: 'workload.extend'; id: string; timeout_seconds: number }
  | { type: 'workload.stop'; id: string; force?: boolean }
  | { type: 'workload.delete'; id: string; if_version?: number }
  /** They ended long ago, and go where they need no memory. */
  | { type: 'workloads.archive'; ids: readonly string[] }
  /** A day is over: what happened too many days ago is not kept any more. */
  | { type: 'events.day' }
  /** Somebody wants to do something with an archived one. `read_at`: the newest entry that was applied before it was read. */
  | { type: 'workload.recall'; record: Archived; read_at: number }
  /** The planner looked at it and could not place it: why. */
  | { type: 'workload.wait'; id: string; reason: StoredReason }
  | { type: 'workload.place'; id: string; placements: readonly Placement[] }
  | TaskReport
  /** What one node observed of several attempts at about the same time. */
  | { type: 'task.reports'; reports: readonly TaskReport[] }
  | AttemptCommand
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
  | SelectEnvironment
  | UpgradeCommand
  /** `by`: who uploaded it. */
  | { type: 'blob.create'; sha256: string; bytes: number; holders: readonly string[]; by?: string }
  /** Those that nobody refers to and nobody used since. */
  | { type: 'blobs.forget'; sha256s: readonly string[]; unused_since: string }
  /** A further node now holds a finished attempt's log, metrics or artifacts. */
  | {
      type: 'task.copied'
      task: string
      attempt: number
      kind: 'log' | 'metrics' | 'artifacts'
      holders: readonly string[]
    }

export interface Placement {
  readonly task: string
  /** The attempt this placement begins: the task's last attempt + 1, or the command is refused. */
  readonly attempt: number
  readonly node: string
  readonly runtime: RuntimeName
  readonly gpus: readonly string[]
}

/** What a node observed of an attempt. Repeats and late reports change nothing. */
export interface TaskReport {
  readonly type: 'task.report'
  readonly task: string
  readonly attempt: number
  readonly node: string
  readonly state: Extract<RunState, 'Starting' | 'Running' | 'Succeeded' | 'Failed' | 'Stopped'>
  readonly reason?: StoredReason
  readonly token_sha256?: string
  /** Of its host, told with the announcement. */
  readonly boot_id?: string
  readonly exit_code?: number | null
  /** Digest of the image it runs, as the engine names it. */
  readonly image_id?: string
  readonly started_at?: string
  readonly finished_at?: string
  readonly artifacts?: StoredOutput | null
  readonly log?: StoredOutput | null
  readonly metrics?: StoredOutput | null
}

/** What stands in the log: the command, who asked, and when by the proposer's clock (for people, never for decisions). */
export interface Entry {
  readonly v: 1
  readonly at: string
  readonly actor: Actor
  readonly command: Command
  /** Of what the audit log keeps. */
  readonly origin?: Origin
}

export type Outcome = { readonly value: unknown } | { readonly problem: ProblemError }

/** What a command answers where it was proposed. */
export interface Results {
  'node.join': { member: number; node: string }
  /** `made` is an earlier workload's id when the idempotency key was seen before. */
  'workload.create': { id: string; made: boolean }
  'user.sync': { name: string }
  /** Of each report why it was refused; null where it was not. */
  'task.reports': readonly (ProblemCode | null)[]
}
export type ResultOf<C extends Command> = C['type'] extends keyof Results ? Results[C['type']] : null

/** One applied entry, as watchers see it. */
export interface Applied {
  readonly index: number
  /** Keys of changed rows by table; a key missing from the new state was deleted. */
  readonly changed: ReadonlyMap<TableName, ReadonlySet<string>>
  readonly events: readonly EventRow[]
  /** Workloads whose rows only went to the archive, or came from it. */
  readonly archived?: ReadonlySet<string>
  /** The whole state was replaced by a snapshot: watchers must start over. */
  readonly restored?: true
}
