import type { Retention } from '../../../contract/cluster/retention.ts'
import type { Event, Inventory, StoredReason, Resources, WorkloadKind } from '../../../contract/index.ts'
import type { EnvironmentSettings } from '../../../contract/kinds/environment.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { Versioned } from '../core/versioned.ts'
import type { StorageSpec } from '../../../contract/kinds/storage.ts'
import type { VolumeGroup } from '../volumes/rows.ts'

export interface ClusterRow extends Versioned {
  readonly id: string
  readonly name: string
  readonly created_at: string
  /** The state level with which it was created, if that was 5 or higher. */
  readonly created_at_level?: number
  /** End of the last full backup whose job has since been removed or replaced. */
  readonly last_backup?: string
  /** When a client last downloaded a backup. */
  readonly last_download?: string
  /** The cluster's CA certificate, PEM. */
  readonly ca: string
  /** The previous CA. It is trusted while nodes have certificates from it. */
  readonly former_ca?: string
  /** Cross-signed certificates, newest first, which let a client that trusts an old CA verify the current one. */
  readonly ca_links?: readonly string[]
  /** The CA's private key, sealed by the cluster key: only voters can open it. */
  readonly sealed_ca_key: string
  /** Id of the cluster key in use; absent before the first rotation. */
  readonly key?: string
  /** Member ids are handed out in order and never used again. */
  readonly next_member: number
  /** The cluster settings that were changed. Read them with `settingOf`. */
  readonly config?: Readonly<Record<string, unknown>>
  /** The node ID of the last stable leader. An event is recorded only when it changes. */
  readonly leader?: string
  /** ID of the environment for users who have no default of their own. */
  readonly default_environment?: string | null
  /** The ID that marks its jobs on compute clusters. A recovery changes `id`, but not this. Default: `id`. */
  readonly compute_owner?: string
  readonly environment_settings?: EnvironmentSettings
  /** The owner of each origin, as `USER/` or `USER/SHARED-SESSION`. Entries are never removed or reordered. */
  readonly session_origins?: readonly string[]
  readonly retention?: Partial<Retention>
  /** How long deleted work can be restored. */
  readonly trash_seconds?: number
  /** As last measured by the leader. Empty unless a team has a storage quota. */
  readonly team_storage?: readonly (readonly [team: string, bytes: number, trash?: number])[]
  /** The bytes to add to each user's running totals, as measured at the log entry `read_at`. */
  readonly user_storage?: readonly {
    user: string
    corrections: StorageParts
    read_at: number
    has_skipped?: boolean
  }[]
  /** The directories of deleted volumes that are still on shared storage. */
  readonly volume_trash?: readonly string[]
  /** The names of their owners, by directory. Old entries have none. */
  readonly volume_trash_owners?: Readonly<Record<string, string>>
  /** The groups of the team volumes among them. */
  readonly volume_trash_groups?: Readonly<Record<string, VolumeGroup>>
  readonly output_targets?: readonly OutputTarget[]
  readonly warnings?: readonly Warning[]
}

/** A problem that has been announced, and is not over yet. */
export interface Warning {
  readonly kind:
    'unreachable' | 'unhealthy' | 'disk_low' | 'disk_filling' | 'backup' | 'certificate' | 'stalled'
  /** The ID of the node, backup job or experiment. */
  readonly id: string
  /** A directory on the disk that is filling. */
  readonly path?: string
  readonly text: Message
}

/** A directory on a storage that holds logs and outputs. */
export interface OutputTarget {
  /** The URL that the admin gave. */
  readonly url: string
  readonly storage: string
  /** A copy, so that editing or deleting the storage cannot redirect the files. */
  readonly spec: StorageSpec
  readonly key: string
  /** The admin whose credentials the agents use. */
  readonly user: string
  /** Only the active target gets new files. Nothing is deleted from a frozen one. */
  readonly state: 'active' | 'inactive' | 'frozen'
}

/** A single-use join token. The key is the SHA-256 of its secret. */
export interface JoinTokenRow extends Versioned {
  readonly expires_at: string
}

export interface NodeRow extends Versioned {
  readonly id: string
  readonly name: string
  readonly member: number
  /** HOST:PORT under which the other agents reach it. */
  readonly address: string
  readonly gateway_port?: number
  /** Set if the node only votes. It runs no tasks, and stores only the replicated state. */
  readonly tie_breaker?: true
  readonly joined_at: string
  /** The node's state level until it has an inventory, so that a join does not lower the cluster's level. */
  readonly joined_at_level?: number
  readonly inventory: Inventory | null
  /** Detected minus the reserve, or the explicit share. */
  readonly allocatable: Resources | null
  /** The UUIDs of the allocatable GPUs. */
  readonly gpus: readonly string[]
  /** GPUs that this node reports but another node owns. They are never allocated here. */
  readonly refused_gpus?: readonly string[]
  /** When the leader last heard from the node, if it is unreachable. */
  readonly unreachable_since?: string | null
  /** The digests of the stored items whose replica on this node is corrupt or incomplete, and not repaired yet. */
  readonly damaged?: readonly string[]
  /** Why the node's state replica is not trusted, if it is not. */
  readonly state_differs?: Message | null
  /** Set while the node's self-test fails. `cause` includes the remedy. */
  readonly unhealthy?: { readonly since: string; readonly cause: Message } | null
  readonly labels?: Readonly<Record<string, string>>
  /** The SHA-256 fingerprints (hex) of the node's key, which never changes, and of its certificate's CA. */
  readonly certificate?: { readonly key: string; readonly ca: string }
  /** Set while the node is cordoned. */
  readonly cordon?: Cordon | null
  /** The kernel's boot ID. If it changes, none of the node's earlier tasks is still running. */
  readonly boot_id?: string | null
  /** The status of the host paths that the policy allows or a workload mounts, by `pathKey`. */
  readonly paths?: Readonly<Record<string, PathStatus>>
  /** The IDs of the pending tasks that are likely to start here next, in order. The node fetches their inputs. */
  readonly upcoming?: readonly string[]
  /** The datasets in its cache, by `cacheKeyOf`. */
  readonly datasets?: readonly string[]
  /** The result of its last test of suspension. */
  readonly suspend_test?: { readonly driver: string; readonly failure: string | null }
}

/**
 * Whether a host path can be mounted, or why not. `denied:UID:GID,GID` names what would give access; both may be empty.
 * `:foreign` follows if the path belongs to another user of the cluster. For a model, the absolute path of the file at
 * fault may follow a status.
 */
export type PathStatus =
  | 'found'
  | 'missing'
  | 'denied'
  | `denied:${string}:${string}`
  | 'symlink'
  | 'forbidden'
  | 'unresponsive'
  | 'changed'
  | 'needs_root'
  | `${string}/${string}`

export interface Cordon {
  readonly by: string
  readonly at: string
  readonly reason: string
  /** Set while the node is drained. Tasks that still run at the deadline are stopped. */
  readonly drain: {
    readonly deadline: string
    /** If null, each task gets its own grace period. */
    readonly grace_seconds: number | null
    /** The node will be powered off, so it should neither lead nor vote. */
    readonly power_off?: boolean
    /** The node will be rebooted, and is uncordoned when it reports a new boot ID. */
    readonly reboot?: boolean
  } | null
}

/** An imported release, whose files are in the blob store. The key is its version. */
export interface ReleaseRow extends Versioned {
  /** The exact text that was signed. */
  readonly manifest: string
  /** Ed25519, base64: each node checks it again before it installs. */
  readonly signature: string
  readonly holders: readonly string[]
  readonly imported_at: string
  readonly imported_by: string
}

/** The newest upgrade. The only row's key is `self`. */
export interface UpgradeRow extends Versioned {
  readonly version: string
  readonly direction: 'forward' | 'back'
  readonly state: 'running' | 'paused' | 'failed' | 'done'
  readonly started_at: string
  readonly started_by: string
  /** The version that each node ran before its upgrade. */
  readonly from: Readonly<Record<string, string>>
  readonly done: readonly string[]
  /** The node that is being upgraded. */
  readonly turn: string | null
  /** Why the upgrade stopped. */
  readonly message: Message | null
  /** The state format level, now and before the upgrade. Once it has risen, rollback is impossible. */
  readonly level: number
  readonly level_before: number
}

/** An event as it is stored. Its sentence is rendered from `text` when it is read. */
export interface EventRow extends Omit<Event, 'message' | 'text' | 'reason'> {
  readonly text: Message
  readonly reason: StoredReason | null
  /** Set if the event ends an attempt that held GPUs. */
  readonly allocation?: GpuAllocation
}

/** The GPU time of one attempt, as accounting charges it. It outlives the job and the node. */
export interface GpuAllocation {
  /** Both times are in ms since 1970. */
  readonly start: number
  readonly end: number
  readonly job: { readonly id: string; readonly name: string; readonly kind: WorkloadKind }
  /** `TASK/NUMBER`. */
  readonly attempt: string
  readonly owner: string
  readonly team: string | null
  /** Null on a compute cluster, whose GPUs are not known. */
  readonly node: string | null
  /** The name of the node or compute cluster. */
  readonly place: string
  readonly gpus: readonly (readonly [uuid: string, label: string])[]
  /** The number of GPUs. Shares and slices count as fractions. */
  readonly count: number
  /** The attempt was suspended at `end`. If it resumes, it gets another allocation. */
  readonly suspended?: true
}

/** A user's stored bytes by kind. */
export type StorageParts = Readonly<
  Record<'uploads' | 'outputs' | 'volumes' | 'models' | 'images' | 'trash', number>
>
