import type { Stats } from 'node:fs'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { FileHandle } from 'node:fs/promises'
import type { InlineEntry } from '../../tracking/media.ts'
import type { Logger } from 'pino'
import type { GpuProcess } from '../../../contract/cluster/nodes.ts'
import type { MirrorMissInput } from '../../../contract/mirror/mirror.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { TaskSecret } from '../../state/users/secret-access.ts'
import type { TaskReport } from '../../state/commands.ts'
import type { Rewind } from '../../state/tracking/rows.ts'
import type { TaskRow, WorkloadRow } from '../../state/state.ts'
import type { Blobs, Space, Streams } from '../../store/store.ts'
import type { Caches } from '../host/cache/caches.ts'
import type { DiskGuard } from '../host/disk/guard.ts'
import type { PathResolver } from '../host/mounts/resolver.ts'
import type { TaskPorts } from './task-ports.ts'
import type { Found, Launch, Runtime } from './runtime.ts'
import type { AttemptFolder, AttemptFolders } from './folders.ts'
import type { AttemptRecord, AttemptRecords } from './records.ts'
import type { Reports } from './reports.ts'
import type { TreeCache } from '../host/cache/tree-cache.ts'
import type { Sandbox } from '../../sandbox/sandbox.ts'
import { period } from '../../time/time-scale.ts'
import type { UnsavedDirectories } from './unsaved-directories.ts'
import type { Footprint } from '../host/disk/usage.ts'
import type { TransferMeter } from '../host/transfer-meter.ts'

/** The current resource usage of a task. */
export interface TaskUse {
  /** The average number of busy CPUs since the previous measurement. */
  readonly cpu: number
  readonly memory: number
  readonly results?: Record<string, number> | undefined
}

/** The newest use of each task that runs here, by its id. */
export type TaskUses = Map<string, TaskUse>

/** Tracks when a task last wrote a log line, a metric or a file. */
export interface TaskActivity {
  /** The time since then and the longest earlier pause, as of the last check. */
  readonly quiet: { readonly seconds: number; readonly longest_seconds: number } | undefined
  /** Notes a write. `at` is in ms since 1970. */
  wrote(at: number): void
}

/** The ends and pauses of this node's tasks that the cluster does not know of yet, by task ID. */
export type UnsentReports = Map<string, TaskReport>

/** Each running task's way to ask for a sync of its outputs. It resolves when that sync has ended. */
export type SyncRequests = Map<string, () => Promise<void>>

export interface Scalar {
  readonly key: string
  readonly value: number
  readonly step: number
  /** Milliseconds since 1970. */
  readonly time: number
}

/** The event files of a running task. */
export interface GrowingFiles {
  /** The size in bytes of each file, by its path. */
  readonly sizes: ReadonlyMap<string, number>
  open(path: string): Promise<{ file: FileHandle; stats: Stats } | undefined>
}

/** Connects the event files of tasks to runs and to TensorBoard. */
export interface TaskTracking {
  readonly live: { readonly local: Map<string, GrowingFiles> }
  /** Stores points in the task's own run, or in its additional run named `part`. A step that does not rise is a rollback. */
  readonly log: (
    task: TaskRow,
    points: Scalar[],
    part?: string,
    params?: Record<string, string>,
    logger?: 'tensorboard' | 'csv',
  ) => Promise<unknown>
  /** Like `log`, for media. Its files become files of the run. */
  readonly media: (
    task: TaskRow,
    entries: InlineEntry[],
    part: string | undefined,
    signal: AbortSignal,
  ) => Promise<unknown>
  /** Adds a line to the warnings of the run. */
  readonly warn: (task: TaskRow, text: string, part?: string) => Promise<unknown>
  readonly rewind: (task: TaskRow, rewind: Rewind, part?: string) => Promise<unknown>
  /** Resolves when the cluster has everything that a task has logged on this node. */
  readonly flush?: (task: string, signal: AbortSignal) => Promise<void>
  readonly startTensorBoard: (workload: WorkloadRow) => Promise<void>
}

/** Does the work of the tasks that build an image. Both methods ignore other tasks. */
export interface TaskImageBuilder {
  run(
    workload: WorkloadRow,
    found: Found,
    directory: AttemptFolder,
    signal: AbortSignal,
    warn: (warning: Message) => Promise<void>,
  ): Promise<void>
  footprint(found: Found, signal: AbortSignal): Promise<Footprint> | undefined
}

export interface GpuUse {
  readonly utilization_percent: number | null
  readonly memory_used: number | null
  readonly processes?: readonly Pick<GpuProcess, 'task' | 'kind' | 'memory'>[] | undefined
}

export type FullGpuUse = Omit<GpuUse, 'processes'> & {
  readonly processes?: readonly GpuProcess[] | undefined
}

/** The parts of the agent that the reconciler passes on to every task runner. */
export interface NodeServices {
  readonly blobs: Blobs
  readonly streams: Streams
  readonly space: Space
  readonly log: Logger
  readonly sandbox?: Sandbox | undefined
  readonly imageBuilder?: TaskImageBuilder | undefined
  readonly syncRequests?: SyncRequests | undefined
  readonly tracking?: TaskTracking | undefined
  readonly ports?: TaskPorts | undefined
  /** Returns a decrypted secret of a task on this node, in base64. */
  readonly secretFor?: ((request: TaskSecret) => Promise<string>) | undefined
  /** The meter of each task that is on this node, by its ID. */
  readonly transfers?: Map<string, TransferMeter> | undefined
  readonly uses?: TaskUses | undefined
  /** By task ID, for the jobs with GPUs. */
  readonly activities?: Map<string, TaskActivity> | undefined
  readonly unsentReports?: UnsentReports | undefined
  /** Returns the last values of a task's metrics. Never rejects. */
  readonly resultsOf?: ((task: TaskRow) => Promise<TaskUse['results']>) | undefined
  /** Records what a task has missed in the offline mirror. Never rejects. */
  readonly recordMisses?: ((task: TaskRow, misses: readonly MirrorMissInput[]) => Promise<void>) | undefined
  /** Returns a GPU's latest measurement. */
  readonly gpuUse?: ((uuid: string) => GpuUse | undefined) | undefined
  /** Takes a new measurement of a GPU. */
  readonly readGpu?: ((uuid: string) => Promise<FullGpuUse | undefined>) | undefined
  /** Enforces this node's leases, if it uses any. */
  readonly leases?: Leases | undefined
  /** Tests the node after a container has failed to start. */
  readonly health?: Health | undefined
}

/** The node's ability to start containers. `NodeHealth` describes the methods. */
export interface Health {
  check(options?: { lacksSpace?: boolean }): Promise<Message | undefined>
  fault(): Message | undefined
  imageDisk(): 'ok' | 'low' | 'full'
}

/** The dependencies of a task runner. */
export interface RunnerContext extends NodeServices {
  readonly cluster: Pick<Cluster, 'state' | 'propose' | 'barrier'> & Partial<Pick<Cluster, 'archive'>>
  readonly diskGuard: DiskGuard
  readonly caches: Caches
  readonly paths: Pick<PathResolver, 'resolve'>
  readonly volumes: AttemptVolumes
  readonly runtime: Runtime
  /** How a task of this runtime reaches its agent. */
  readonly api: { readonly url: string; readonly caFile: string | undefined }
  readonly records: AttemptRecords
  readonly folders: AttemptFolders
  readonly unsaved: UnsavedDirectories
  readonly reports: Reports
  readonly trees: TreeCache
  readonly prefetcher?: Prefetches
  readonly node: string
  /** The directory for temporary files. */
  readonly scratch: string
  readonly timing: RunnerTiming
}

/** A prefetch that a task waits for continues at foreground priority, and `meter` gets its progress. */
export interface Prefetches {
  /** Runs `fill` for a cache entry that a task will mount. The entry then no longer counts as prefetched. */
  use(cached: string, fill: () => Promise<void>, meter?: TransferMeter): Promise<void>
  /** Waits until a cache entry is not being prefetched, or `signal` aborts. Never rejects. */
  join(cached: string, signal: AbortSignal, meter?: TransferMeter): Promise<void>
}

/** The part of an Attempt that volumes need. */
export interface VolumeAttempt {
  readonly task: TaskRow
  readonly workload: WorkloadRow
  readonly record: AttemptRecord
  readonly transfer?: TransferMeter
  save(change: Partial<AttemptRecord>): Promise<void>
  remember(change: Partial<AttemptRecord>): Promise<void>
}

export interface AttemptVolumes {
  /** Copies an attempt's volumes to this node if needed, and adds them to its record. Throws StartFailure. */
  open(attempt: VolumeAttempt, runtime: Runtime, signal: AbortSignal): Promise<void>
  /** Adds the opened volumes to a launch, and pins those on shared storage in the directory `pins`. Throws StartFailure. */
  mount(
    launch: Launch,
    attempt: VolumeAttempt,
    runtime: Runtime,
    pins: string,
    signal: AbortSignal,
  ): Promise<Launch>
  /** Enforces the sizes of an attempt's volumes until `signal` aborts. Returns a function that checks them now. */
  watch(attempt: VolumeAttempt, found: Found, runtime: Runtime, signal: AbortSignal): () => Promise<unknown>
  /** Waits for a sync of each volume that an ended attempt could write to, except on shared storage. `signal` ends the wait. */
  syncAfter(attempt: VolumeAttempt, signal: AbortSignal): Promise<SyncedVolumes>
}

export interface SyncedVolumes {
  /** One for each volume whose sync is incomplete. */
  readonly warnings: readonly Message[]
  /** The host has crashed, and a volume has lost writes of the attempt. */
  readonly isRolledBack: boolean
}

export interface Leases {
  /** Throws if the task's lease has expired. The start can be retried after a renewal. */
  begin(task: TaskRow): Promise<void>
  /** Returns when the lease of an attempt expires, in ms since boot, or Infinity if it has none. */
  deadlineOf(task: TaskRow): number
  /** Returns when the lease watchdog paused the attempt, in ms since boot, or undefined if it has not. */
  pauseMarkOf(task: TaskRow): number | undefined
  /** Gives the watchdog the latest renewal, and removes its mark from an attempt that continues or has ended. */
  release(task: TaskRow): Promise<void>
}

/** The intervals and timeouts of a task runner, in ms. */
export interface RunnerTiming {
  /** Between SIGTERM and SIGKILL. */
  readonly grace: number
  /** The delay before a retry. */
  readonly retry: number
  /** How long a start waits for an unresponsive engine or unavailable code before it fails. */
  readonly startPatience: number
  /** How long to wait for a second replica before reporting with only one. */
  readonly copyPatience: number
  /** How long to retry saving the outputs, before they are left on the node. */
  readonly keepPatience: number
  /** A save that takes this long is reported as such. The attempt's GPUs are released after a tenth of it. */
  readonly slowSave: number
  /** How long reading the log of an ended attempt may make no progress. */
  readonly drain: number
  /** Between checks of the devices that a task with GPUs sees. */
  readonly devices: number
  /** Between looks at the latest reading of a shared GPU. */
  readonly gpuShare: number
  /** Between measurements of a task's disk usage. */
  readonly disk: number
  /** The shortest time between two readings of the host's free disk space. */
  readonly room: number
  /** Between the health probes of a server that has been ready. */
  readonly probe: number
  /** How long a probe waits for an idle server, and for one that has other connections but sends nothing. */
  readonly probeTimeout: number
  readonly busy: number
  /** How long a server may stay unready before it fails. */
  readonly unready: number
}

export const defaultTiming: RunnerTiming = {
  grace: 10_000,
  retry: 2000,
  startPatience: 120_000,
  copyPatience: 30_000,
  keepPatience: period(30_000),
  slowSave: 1000,
  drain: 60_000,
  devices: 60_000,
  gpuShare: 1000,
  disk: 30_000,
  room: 100,
  probe: 5000,
  probeTimeout: 5000,
  busy: 600_000,
  unready: 120_000,
}
