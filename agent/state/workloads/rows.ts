import type { SessionLimits } from '../../../contract/api/session-login.ts'
import type { Expired } from '../../../contract/cluster/retention.ts'
import type {
  CudaCode,
  GpuNeed,
  PolicySubject,
  Resources,
  RunState,
  RuntimeName,
  Sharing,
  StoredReason,
  WorkloadKind,
  WorkloadSpec,
} from '../../../contract/index.ts'
import type { ReplicaOf } from '../resources/rows.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { Versioned } from '../core/versioned.ts'
import type { ReusedFields } from '../../../contract/notebooks/session.ts'
import type { MergeReport } from '../../../contract/notebooks/workspace.ts'
import type { Progress } from '../../../contract/flows/children.ts'
import type { Document } from '../../../contract/flows/document.ts'
import type { TrialValues } from '../../../contract/flows/sweep.ts'
import type { JobScriptDefault } from '../../migrations/rows/job-scripts.ts'
import type { AccountMark } from '../../migrations/rows/shapes.ts'

/** Anything that the cluster schedules. The scheduler and the nodes treat all kinds alike. */
export interface WorkloadRow extends Versioned, AccountMark {
  readonly id: string
  readonly kind: WorkloadKind
  /** ID of the workload that created this one. Stopping or deleting the parent does the same to its children. */
  readonly parent?: string
  readonly flow?: FlowOf
  readonly child?: ChildOf
  readonly replica?: ReplicaOf
  readonly build?: BuildOf
  readonly session?: SessionOf
  /** ID of a kernel build that must finish before this workload is scheduled. */
  readonly awaits?: string | null
  /** True while it waits for other jobs, and also if it has ended during that wait. False after the wait. */
  readonly awaits_jobs?: boolean
  readonly name: string
  readonly owner: string
  /** The user who submitted an experiment that now has another owner. */
  readonly handed_over_from?: string
  /** The index of the entry that gave it its current owner. Earlier shares of its project do not include it. Needs state level 5. */
  readonly received?: number
  /** The project of an experiment, as `OWNER/NAME`. Absent if it was submitted below state level 5. See `projectOfJob`. */
  readonly project?: string
  /** For a replica: see `Template.runs_as`. */
  readonly runs_as?: PolicySubject
  /** The IDs of the token that started it, and of that token's creators, if they are known. */
  readonly via?: readonly string[]
  /** Set for a private session. */
  readonly login?: SessionLogin
  /** Set if a session's login submitted it. */
  readonly from_session?: SessionLimits
  readonly spec: WorkloadSpec
  readonly description?: string
  readonly tags?: Readonly<Record<string, string>>
  readonly state: RunState
  readonly reason: StoredReason | null
  /** Exempts it and its descendants from the retention rules. */
  readonly pinned?: boolean
  /**
   * The ID of the trash entry that hides it. A pipeline or sweep shares one with its descendants. The row stays in memory
   * or in the archive, and retains its data.
   */
  readonly trashed?: string
  readonly stop_requested: boolean
  /** Its tasks are killed without a grace period. */
  readonly kill_requested?: boolean
  readonly created_at: string
  /** The time that decides its queue position, if that is later than its submission. */
  readonly queued_at?: string
  /** How often its request was changed while it was pending. */
  readonly edits?: number
  readonly started_at: string | null
  readonly finished_at: string | null
  /** The queue's default time limit at submission. It applies if the spec has no limit. */
  readonly usual_limit_seconds?: number
  /** The last warning about its time limit, which this attempt of a task reaches at `ends_at`. */
  readonly limit_warning?: {
    readonly task: string
    readonly attempt: number
    readonly limit_seconds: number
    readonly ends_at: string
  } | null
  /** The grace period of a GPU job whose spec has none. Other workloads, and old rows, get 10 seconds. */
  readonly default_grace_seconds?: number
  /** When its tasks received the outputs of `spec.resume`. */
  readonly resumed_at?: string
  /** The upload that those outputs were written on top of. It is deleted with its own job. */
  readonly resumed_upload?: string
  readonly resume_notes?: readonly Message[]
  /** The warnings of its submission. Its tasks have their own. */
  readonly warnings?: readonly Message[]
  /** Which commits of its Hugging Face models its tasks got. */
  readonly model_notes?: readonly Message[]
  /** Ids of its tasks, in rank order. */
  readonly tasks: readonly string[]
  /** The capacity that was freed for it by preemption. Workloads of the same or lower priority may not take it. */
  readonly nominated?: Nomination | null
  /** By default, a workload is visible to its team, if it has one. */
  readonly sharing?: Sharing
  /** Set if an earlier sharing let other users open a shell. They may still have the token of a task. */
  readonly had_guests?: true
  /** The owner's team that it counts against, if its spec names none. This grants no access. */
  readonly quota_team?: string
  /** The teams whose volumes it mounts. */
  readonly volume_teams?: readonly string[]
  /** The times at which the workload, or any task of an array, was preempted, oldest first. */
  readonly preempted?: readonly string[]
  /** The index of the entry that restored the workload from the archive. It delays the next archiving. */
  readonly recalled?: number
}

/** Marks a workload whose outputs are a kernel. */
export interface BuildOf {
  /** A digest of everything that decides the result, and of who may reuse it. */
  readonly key: string
  /** ID of the environment whose users share the kernel, or null if only the build's owner uses it. */
  readonly environment: string | null
  readonly used_at: string
  /** ID of an earlier build of the same owner and environment, whose files this one starts with. It may be deleted. */
  readonly base?: string
  /** Builds of the same `group` may be each other's base. `sketch` has hashes of the definition, to find the most similar. */
  readonly reuse?: { readonly group: string; readonly sketch: readonly string[] }
  /** The digest of the image that an image build has produced. */
  readonly image?: string
}

/** Marks a workload that runs JupyterLab. */
export interface SessionOf {
  readonly shared: boolean
  /** Names its top directory. The sessions of one user with the same workspace have the same notebooks. */
  readonly workspace: string
  /** The number of the browser origin that serves its pages. */
  readonly origin: number
  /** Set if it runs TensorBoard: the IDs of the experiments that it shows. */
  readonly tensorboard?: readonly string[]
  /** The options for the next start of its name, unless a workspace volume has them. Needs state level 5. */
  readonly options?: ReusedFields
  /** Set once it has prepared its workspace volume. */
  readonly notes?: MergeReport['notes']
  /** The idle warning of an attempt. */
  readonly warning?: { readonly attempt: number; readonly stops_at: string } | null
  /** It was stopped for being idle. */
  readonly was_idle?: boolean
}

/** The login of a private session. Each attempt has its own token for it. */
export interface SessionLogin {
  /** The ID of the token that started the session. */
  readonly token: string
  /** The scopes and the expiry of that token, if it is an API token. */
  readonly scopes?: readonly string[]
  readonly expires_at?: string
  readonly limits: SessionLimits
  readonly revoked?: true
}

export interface Nomination {
  readonly until: string
  /** The capacity is within the user's or team's guarantee, so other teams may not take it at any priority. */
  readonly guaranteed?: true
  /** Replicas were drained or its own gang was stopped for it, so no other workload may take the capacity. */
  readonly exclusive?: true
  readonly places: readonly {
    readonly node: string
    readonly gpus: readonly string[]
    readonly resources: Resources
  }[]
}

/** The saved log, metrics or artifacts of an attempt, and the nodes that have a replica. */
export interface StoredOutput {
  readonly files: number
  readonly bytes: number
  /** Digest of the tree's manifest, or of the sealed stream. */
  readonly sha256: string
  readonly holders: readonly string[]
  /** For trees: the total size of the blobs, in bytes. */
  readonly stored?: number
  /** For kernels: the largest blobs, as `DIGEST_PREFIX:BYTES`. See kernel-storage.ts. */
  readonly blobs?: readonly string[]
  /** For kernels: the PyTorch that their tasks import, if it has CUDA. */
  readonly gpu_code?: CudaCode
  /** For trees: all changes up to this time are included, by the clock of the saving node. */
  readonly as_of?: string
  /** For trees: the previous sync, retained while the task runs or this tree has a single replica. */
  readonly previous?: StoredOutput
  /** For trees on a storage: the digest of the tree before any of its files were deleted. */
  readonly original?: string
}

/** A tree that a node has saved. */
export type StoredTree = Required<Omit<StoredOutput, 'previous' | 'gpu_code' | 'blobs' | 'original'>>

interface TaskTree {
  readonly task: string
  readonly sha256: string
}

/** The outputs that a new tree shares its blobs with. */
export type SourceOutputs = TaskTree & { readonly others?: readonly TaskTree[] }

export interface TaskRow extends Versioned {
  readonly id: string
  /** ID of the workload that the task belongs to. */
  readonly workload: string
  readonly role: string
  readonly index: number
  readonly state: RunState
  readonly reason: StoredReason | null
  readonly resources: Resources
  /** 0 before the first placement; fences every write of an older attempt. */
  readonly attempt: number
  readonly node: string | null
  readonly runtime: RuntimeName | null
  readonly gpus: readonly string[]
  /** The SHA-256 of the attempt's API token, which is valid only while the attempt runs. */
  readonly token_sha256: string | null
  /** The digest of a session's login token. It is valid only together with `token_sha256`. */
  readonly login_sha256?: string | null
  readonly exit_code: number | null
  readonly started_at: string | null
  readonly finished_at: string | null
  readonly artifacts: StoredOutput | null
  readonly log: StoredOutput | null
  readonly metrics: StoredOutput | null
  readonly expired?: Expired
  /** How often some of its outputs were deleted and not restored, since it ended. */
  readonly deletions?: number
  /** The files of its attempts that are not stored, and exist only on the nodes that ran them. */
  readonly unsaved?: readonly UnsavedFiles[]
  /** The last values of up to 12 metrics, as of the end of its latest attempt. */
  readonly results?: Readonly<Record<string, number>>
  /** The GPU requirements other than the count. */
  readonly gpu?: GpuNeed
  /** The GPU shares or slices of the latest placement, converted to whole GPUs. Absent if the task uses whole GPUs. */
  readonly whole_gpus?: number
  /** Its position among the tasks of a distributed experiment. */
  readonly rank?: number
  /** The TCP port that is leased to the newest attempt of a rank. */
  readonly port?: number
  /** Its place in a task array. */
  readonly array_index?: number
  /** The node's boot ID when the attempt started. */
  readonly boot_id?: string | null
  /** The newest attempt has no lease, although its loss policy has one by default. */
  readonly lease_waived?: boolean
  /** How often the task has been resumed after its lease had expired. */
  readonly resumes?: number
  /** Set from the exit of the command until its outputs are stored. The task is Running, but holds only disk. */
  readonly saving?: { readonly since: string; readonly succeeded: boolean } | null
  /** Set from the request to suspend the attempt until it runs again. */
  readonly suspension?: Suspension | null
  /** The length of this attempt's earlier suspensions together. */
  readonly suspended_seconds?: number
  /** When this attempt got its GPU back. Its run time until the suspension has been charged. */
  readonly resumed_at?: string | null
  /** Set while the attempt is being evicted. */
  readonly evict?: Eviction | null
  /** The idle time of this attempt in seconds, not counting the current idle period. */
  readonly idle_seconds?: number
  /** The start of the current idle period, or null if the task is busy. */
  readonly idle_since?: string | null
  /** A process of the newest attempt was killed for lack of memory. */
  readonly oom_killed?: boolean
  /** Says where the result of the newest attempt may differ from what its owner expects, even if it succeeds. */
  readonly warnings?: readonly Message[]
  /** The isolation that an external engine gave the attempt. */
  readonly isolation?: 'container' | 'none'
  /** The only container that may run the attempt, if its external engine replaces containers. */
  readonly instance?: string | null
  /** The number of retries so far. */
  readonly retried?: number
  /** The end of the retry delay. The task is not placed before this time. */
  readonly not_before?: string | null
  /** This attempt started because it was overdue, so a higher priority cannot preempt it. */
  readonly overdue?: boolean
  /** Earlier attempts, the newest last. Attempt 0 never ran, and holds the outputs of a resumed job. */
  readonly past?: readonly PastAttempt[]
  /** Digest of the image of the newest attempt, as its engine names it. */
  readonly image_id?: string | null
  /** Set once the server of this attempt has passed its health check. `since` is when it first did. */
  readonly server?: { readonly port: number; readonly ready: boolean; readonly since: string } | null
}

export interface FileTotals {
  readonly files: number
  readonly bytes: number
}

export interface UnsavedFiles extends FileTotals {
  readonly attempt: number
  readonly node: string
  /** The host crashed, so the files may be incomplete. */
  readonly torn: boolean
  /** How the task would have ended. It does so when the files that its owner wants are saved. Null if unknown, or if files were lost. */
  readonly outcome: {
    readonly state: Extract<RunState, 'Succeeded' | 'Failed' | 'Stopped'>
    readonly reason: StoredReason | null
  } | null
  /** The work that the node has yet to do. `id` is the index of the log entry that asked for it. */
  readonly request?: {
    readonly id: number
    readonly action: 'save' | 'delete'
    readonly path?: string
  } | null
  /** Why the last request did not save all files. */
  readonly cause?: string | null
}

export interface Eviction {
  readonly cause:
    | 'preempted'
    | 'drained'
    | 'retry'
    | 'idle'
    | 'device_lost'
    | 'reserved'
    | 'peer_failed'
    | 'completed'
    | 'dependency_deleted'
  readonly reason: StoredReason
  /** From SIGTERM to SIGKILL. */
  readonly grace_seconds: number
  /** The next step after the node has stopped the task. */
  readonly then: 'queue' | 'stop' | 'fail'
  /** The node tries to suspend the task instead. */
  readonly suspend?: true
  readonly at: string
}

export interface Suspension {
  /** The task holds its whole request, except while it is `suspended`. */
  readonly phase: 'suspending' | 'suspended' | 'resuming'
  /** The eviction that is applied if the suspension fails. */
  readonly fallback: Eviction
  /** When it was requested, and then when it was complete. */
  readonly since: string
  /** The task queues for its GPU. A job always does, and idle work when it is needed again. */
  readonly wanted: boolean
  /** The UUID of its GPU. */
  readonly gpu: string
  /** The bytes of host memory that it reserves, including `gpu_memory`. It is 0 until the node has measured them. */
  readonly memory: number
  readonly gpu_memory: number
  /** The processes that have GPU state, as the container numbers them. */
  readonly pids: readonly number[]
}

export interface PastAttempt {
  readonly attempt: number
  readonly node: string | null
  readonly gpus: readonly string[]
  readonly reason: StoredReason | null
  /** The attempt failed by itself and was retried. */
  readonly failed?: true
  /** When the attempt was preempted. */
  readonly preempted?: string
  readonly exit_code: number | null
  readonly started_at: string | null
  readonly finished_at: string
  readonly log: StoredOutput | null
  readonly artifacts: StoredOutput | null
  /** Absent in attempt 0. */
  readonly metrics?: StoredOutput | null
}

/** A finished workload with its tasks. It is stored only in LevelDB, not in the in-memory tables. */
export interface Archived {
  readonly workload: WorkloadRow
  readonly tasks: readonly TaskRow[]
}

/** A summary of the archive, so that rules need not read it. The only row's key is `self`. */
export interface ArchiveRow extends Versioned {
  readonly workloads: number
  /** The index of the last entry that restored a workload. Earlier reads of the archive may be stale. */
  readonly recalled_at: number
  /** The number of logs, metrics and artifacts per replica set. The key is the comma-separated node IDs. */
  readonly holders: Readonly<Record<string, number>>
  /** When an archived task last used each image that is still on a node, by `NODE/ID`. */
  readonly images: Readonly<Record<string, string>>
  /** The bytes of outputs, logs and metrics, by owner. */
  readonly stored: readonly (readonly [owner: string, bytes: number])[]
}

/** The days of event retention. The only row's key is `self`. */
export interface EventDaysRow extends Versioned {
  /** When the current day began, on the leader's clock. */
  readonly began_at: string
  /** The log index at which each retained day began, oldest first. */
  readonly entries: readonly number[]
}

/** An upload, such as an archive of code, in the blob store. The key is its SHA-256. */
export interface BlobRow extends Versioned {
  readonly bytes: number
  readonly holders: readonly string[]
  readonly created_at: string
  /** When it was last uploaded, or named by a submit. */
  readonly used_at: string
  /** The actors who uploaded it, and may use it by its digest. */
  readonly uploaders?: readonly string[]
  /** The user who is charged for it after every uploader has released it. This grants no access. */
  readonly heir?: string
  /** Set if the blob is a valid manifest: the total size of its files, and the uploads that hold their content. */
  readonly tree?: {
    readonly bytes: number
    readonly blobs: readonly string[]
    /** Set if the content is in blobs that a task saved. `blobs` is then empty, and the row's size and holders cover them. */
    readonly from_outputs?: true
  }
  /** The uploader's digest of a sample of the content. It only tells a client whether hashing a file is worthwhile. */
  readonly fingerprint?: string
}

/** The result that a repeated POST returns. The key is `user:idempotency-key`. */
export interface IdempotencyRow extends Versioned {
  readonly request_sha256: string
  /** Id of the object the first request made. */
  readonly made: string
  readonly at: string
}

/** Marks a pipeline or a sweep. */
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
