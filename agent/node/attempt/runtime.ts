import type {
  ContainerAsks,
  StoredReason,
  Resources,
  RuntimeName,
  ShellRequest,
  WindowSize,
} from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { Space } from '../../store/store.ts'
import type { LogBatch } from './log/spool.ts'
import type { Footprint } from '../host/disk/usage.ts'
import type { TaskNetwork } from '../host/sockets.ts'

/** Runs the commands of attempts on this host, in Docker containers or as plain processes without isolation. */
export interface Runtime {
  readonly name: RuntimeName
  /**
   * Creates and starts an attempt. It is idempotent, and completes a start that a killed agent left unfinished. Throws
   * StartFailure if the attempt can never start. Other errors are transient.
   */
  start(launch: Launch, signal?: AbortSignal): Promise<Found>
  /** Every attempt of this cluster and node that the host still knows, running or ended. */
  list(): Promise<Found[]>
  /** Resolves when the attempt has ended. If it has disappeared, the result has a `failure`. */
  wait(found: Found, signal: AbortSignal): Promise<Exit>
  /** Resolves when a process of a running attempt has been killed for lack of memory. Throws if it cannot tell now. */
  untilOom?(found: Found, signal: AbortSignal): Promise<void>
  /** Checks which GPUs a running attempt sees. Absent if the runtime does not isolate devices. */
  checkDevices?(found: Found, gpus: readonly string[]): Promise<DeviceCheck>
  /** Sends SIGKILL without SIGTERM, so that the attempt cannot exit with code 0. Required with `checkDevices`. */
  kill?(found: Found): Promise<void>
  /** Sends a signal to the command of an attempt, unless it has ended. */
  signal?(found: Found, signal: NodeJS.Signals): Promise<void>
  /** Returns the resource counters of a running attempt, or undefined if it has just ended. */
  counters?(found: Found): Promise<TaskCounters | undefined>
  /** Where an attempt can hold disk space outside its own directory. */
  footprint?(found: Found, signal: AbortSignal): Promise<Footprint>
  /** Whether the agent can give files to a task's user: it is root, and tasks have the host's UIDs. */
  hasHostUsers?(): Promise<boolean>
  /** Returns an attempt's writable layer, if the agent has access to it. Throws if the engine does not respond. */
  layerOf?(found: Found): Promise<Layer | undefined>
  /** Copies the results out of an ended attempt's layer, if `layerOf` has no access. Throws like `layerOf`. */
  copyLayer?(found: Found, options: LayerCopyOptions): Promise<LayerCopy>
  /** Whether an attempt's container has been removed from outside. Throws like `layerOf`. */
  isRemoved?(found: Found): Promise<boolean>
  /** The host directory that holds the containers' writable layers, if it is known. */
  layers?(): Promise<string | undefined>
  /** The size of all images, if it has been measured. */
  imageBytes?(): number | undefined
  /** Whether an attempt with these requests gets a network of its own. Default: it shares the host's. */
  hasOwnNetwork?(asks: ContainerAsks): Promise<boolean>
  /** Returns how a running attempt is reached from this host. */
  network?(found: Found): Promise<TaskNetwork>
  /** Copies the settled outputs of an attempt that runs elsewhere to its directory. Returns notes for its log. */
  pullOutputs?(found: Found, options: { stableMs: number; fillMs?: number | undefined }): Promise<string[]>
  /** Freezes all processes of an attempt. It is idempotent. Absent if the runtime's attempts have no lease. */
  pause?(found: Found): Promise<void>
  /** Like `pause`, but throws rather than kill an attempt that cannot be frozen. `list` must report it as paused. */
  freeze?(found: Found): Promise<void>
  /** Lets a paused attempt continue. It is idempotent. */
  resume?(found: Found): Promise<void>
  /** Saves the GPU state of an attempt's processes to its memory, or restores it. Throws if the driver fails or hangs. */
  moveGpuState?(found: Found, move: GpuStateMove): Promise<void>
  /** Changes the memory limit of a running attempt. Required with `moveGpuState`. */
  limitMemory?(found: Found, bytes: number): Promise<void>
  /**
   * SIGTERM, then SIGKILL after the grace; resolves when it has ended. A paused attempt is killed without running again,
   * because its successor may be running.
   */
  stop(found: Found, graceSeconds: number): Promise<void>
  /** Removes an ended attempt's container, and its files outside the task's directory. */
  remove(found: Found): Promise<void>
  /**
   * Yields the lines after number `after` (0: all), until the attempt has ended. Lines may be deleted from the host once
   * the next batch is requested.
   */
  log(found: Found, after: number, signal: AbortSignal): AsyncIterable<LogBatch>
  /** Runs another command in an attempt, as its user and within its limits. Absent if the runtime has no isolation. */
  exec?(found: Found, request: ExecRequest): Promise<Execution>
  /** Whether the command of an interactive attempt has started on a terminal, to which a client can attach again. */
  hasTerminal?(found: Found): Promise<boolean>
}

export interface GpuStateMove {
  readonly step: 'save' | 'restore'
  /** As the container numbers them. */
  readonly pids: readonly number[]
  /** The size of the state, which decides the timeout. */
  readonly bytes: number
}

export interface ExecRequest {
  /** Identifies the command's processes so that they can be killed. Only letters, digits and dashes are allowed. */
  readonly id: string
  readonly command: readonly string[]
  /** null: no terminal. */
  readonly window: WindowSize | null
  readonly term: string
  /** `main` is the command of an interactive attempt. `tar` takes `command` as its arguments. */
  readonly program?: 'main' | 'tar' | undefined
  readonly resumes?: ShellRequest['resumes']
}

/** An additional command that runs in an attempt. */
export interface Execution {
  /** Ends with the command, or with the attempt. With a terminal all is stdout. */
  readonly output: AsyncIterable<{ readonly stream: 'stdout' | 'stderr'; readonly bytes: Buffer }>
  /** Resolves when more may be written. */
  write(bytes: Buffer): Promise<void>
  endInput(): void
  resize(window: WindowSize): Promise<void>
  /** Call it after `output` has ended. `attemptEnded` means that the whole attempt has ended too. */
  exit(): Promise<{ readonly exitCode: number | null; readonly attemptEnded: boolean }>
  /** Sends SIGHUP to all of the command's processes, then SIGKILL to those that remain. `main` on a terminal only detaches. */
  kill(): Promise<void>
}

/** The resource usage of an attempt, in bytes unless stated otherwise. Unavailable counters are absent. */
export interface TaskCounters {
  readonly cpuSeconds: number
  /** The current memory usage, without reclaimable caches. */
  readonly memory: number
  /** The part of `memory` that is page cache in active use. */
  readonly activeCache?: number | undefined
  readonly received?: number | undefined
  readonly sent?: number | undefined
  readonly read?: number | undefined
  readonly written?: number | undefined
  /** About how many bytes it has brought into the page cache. Unlike `read`, this covers network file systems. */
  readonly pagedIn?: number | undefined
  /** With cgroup v1, `pagedIn` stops at the memory limit. This count of released pages then rises instead. */
  readonly evictions?: number | undefined
}

/** The user who owns an attempt, and the UID of their containers. */
export interface Person {
  readonly name: string
  readonly uid: number
  /** Supplementary GIDs. */
  readonly groups?: readonly number[]
  /** The account is named `uUID`, as in version 0.4. */
  readonly hasNumberedAccount?: boolean
}

/** A directory or file that the agent manages on this host, and where the task sees it. */
export interface Bind {
  readonly source: string
  readonly target: string
  readonly readOnly: boolean
  /** The source is on shared storage, where the agent must not touch it and root may have no access. */
  readonly isShared?: boolean
}

/** The URLs that replace public services for a task. */
export interface Mirrors {
  /** The root of the cluster's own mirror, with the task's key. It is set if the cluster is offline. */
  readonly cluster?: string
  readonly hub?: string | undefined
  /** A Python package index. */
  readonly index?: string | undefined
  readonly isBuild?: boolean
}

export interface Launch {
  readonly task: string
  readonly attempt: number
  readonly workload: string
  readonly image: string | null
  /** Empty to run the image's CMD. */
  readonly command: readonly string[]
  /** Replaces the image's ENTRYPOINT. An empty list removes it. */
  readonly entrypoint?: readonly string[] | undefined
  /** Absolute, or relative to /code. */
  readonly workdir?: string | undefined
  /** No code was uploaded, so the image's WORKDIR applies. */
  readonly withoutCode?: boolean
  /** Called before the command starts, with warnings for the beginning of its log. */
  /** Its directories may have the outputs of an earlier attempt or job. */
  readonly continues?: boolean
  /** Its layer may hold results, and must outlive the container. */
  readonly keepsLayer?: boolean
  readonly onNotes?: (notes: readonly string[]) => Promise<void>
  /** Wraps the one request after which the command may be running. It can refuse that request by throwing. */
  readonly guardStart?: (request: () => Promise<void>) => Promise<void>
  /** The variables of the spec and of the launch steps. `taskVariables` adds those that depend on the runtime. */
  readonly env: Readonly<Record<string, string>>
  readonly resources: Resources
  readonly gpus: readonly string[]
  /** Its share of a GPU, and the fraction of the GPU's memory that a framework may allocate within it. */
  readonly gpuShare?: { readonly bytes: number; readonly fraction: string | undefined }
  readonly person: Person
  /** The port that the task's server listens on, if it has one. */
  readonly serverPort?: number
  /** Whether the task is one of several that may connect to each other. */
  readonly gang?: boolean
  /** The names and addresses that the task must reach without a proxy. */
  readonly clusterHosts?: readonly string[]
  readonly mirrors?: Mirrors | undefined
  /** For a rank: its container's host name, and the `NAME:ADDRESS` entries of its gang for /etc/hosts. */
  readonly peers?: { readonly hostname: string; readonly hosts: readonly string[] }
  /** The number of processes that share its CPUs. Default: 1. */
  readonly processes?: number
  /** The command starts only when a user attaches, with `exec`. */
  readonly interactive?: boolean | undefined
  /** The task's secrets. `folder` is on tmpfs. */
  readonly secrets?: {
    readonly env: Readonly<Record<string, string>>
    readonly folder: string
    /** Whether the directory contains a Kerberos ticket. */
    readonly ticket?: boolean
  }
  /** The host access that the task requests and its owner is allowed. */
  readonly asks: ContainerAsks
  /** Folders of this host: shown to the task as /code and /output, or as they are where there is no container. */
  readonly codeFolder: string
  readonly outputFolder: string
  /** The files in `outputFolder` are hard links to a kernel, so the task must not be able to write to them. */
  readonly sharesOutputFiles?: boolean
  /** Inputs, volumes, and the host paths of `asks.mounts` after they were checked. */
  readonly binds?: readonly Bind[]
  /** The kernels to activate, and the mounts that they need. These hold no files of other users. */
  readonly kernels?: {
    readonly names: readonly string[]
    readonly binds: readonly Bind[]
    readonly savesLock: boolean
  }
  /** Set if the task runs the sandbox's program: these mounts take the place of an image. */
  readonly sandboxBinds?: readonly Bind[]
  /** The task must not start unless the network rules are enforced. */
  readonly needsFirewall?: boolean
  /** Throws StartFailure if the task's owner may not run an image with these labels. */
  readonly checkImage?: (labels: Readonly<Record<string, string>>) => void
  /** The time between SIGTERM and SIGKILL that the task is told to expect. */
  readonly graceSeconds?: number
  /** The time limit at the start, if there is one. */
  readonly limitSeconds?: number | null
  /**
   * Where the task sees the Hugging Face cache with its mounted models. If these also cover their directories in `cache`,
   * `uncovered` is where it sees that cache without them.
   */
  readonly hubCache?: { readonly path: string; readonly uncovered?: string }
  /** The host directory of its owner's cache. */
  readonly cache?: string | undefined
  /** A host directory for the files that the runtime creates for this attempt, such as the user's home. */
  readonly ownFolder: string
  /** The cluster's CA certificate, a file of this host that the task may read. */
  readonly caFile: string | null
  /** Called with the reason why a remote task has not started yet. */
  readonly onPending?: (reason: StoredReason) => void
  /** Records which container of an external engine runs the attempt. Returns false if another one was recorded. */
  readonly claimInstance?: (instance: string) => Promise<boolean>
  /** Completes the launch of a remote task, once the addresses of its gang are known, by task ID. */
  readonly withPeers?: (launch: Launch, addresses: ReadonlyMap<string, string>) => Promise<Launch>
  /** Called when a pull of the image begins, and as it progresses. */
  readonly onPull?: (image: string, progress: { bytes: number; total: number | null }) => void
  /** Adds a warning to the job. */
  readonly warn?: (warning: Message) => Promise<void>
}

export interface Found {
  readonly task: string
  readonly attempt: number
  /** Container id, or the attempt's process folder. */
  readonly handle: string
  /** The directory in which a container's output waits for the agent. */
  readonly spool?: string
  /** The engine's ID of the container's image. */
  readonly imageId?: string
  /** Set for a remote attempt, whose isolation depends on the engine. */
  readonly isolation?: 'container' | 'none'
  /** null: created, but not started yet. */
  readonly startedAt: string | null
  /** Set by a start that has learned where the container has its files. */
  readonly layer?: Layer | undefined
  /** Set if it was paused when it was listed. */
  readonly isPaused?: true
  readonly exit: Exit | null
}

/** The files that an attempt has written to its container. Paths in the container have encoded names and no leading "/". */
export interface Layer {
  /** The host directory. */
  readonly directory: string
  /** The task's home, if that is a directory of the image and not a mount. */
  readonly home?: string | undefined
  /** The paths that hold no results: mounts, installed software and caches. */
  readonly excluded: readonly string[]
  /** The caches among them. */
  readonly caches?: readonly string[]
  /** The host directories of the image's volumes, by their paths in the container. */
  readonly volumes?: Readonly<Record<string, string>>
}

export interface LayerCopyOptions {
  /** The host directory for the copy. Its content is replaced. */
  readonly directory: string
  readonly space: Pick<Space, 'check'>
  readonly signal: AbortSignal
}

export interface LayerCopy {
  /** Absent if nothing was to be copied. */
  readonly layer?: Layer
  /** The results that the copy lacks in whole or in part, as `PATH (cause)`. */
  readonly missing: readonly string[]
}

export interface Exit {
  readonly exitCode: number | null
  readonly oomKilled: boolean
  /** Set when it has no exit code of its own: what went wrong and what to do. */
  readonly failure: StoredReason | null
  readonly finishedAt: string
  /** Lines for the end of the log. */
  readonly notes?: readonly string[]
  /** The final files of a remote attempt did not arrive, so its last sync stays. */
  readonly outputsLost?: true
}

/** Thrown when an attempt cannot be started on this node. It carries the reason that users see. */
export class StartFailure extends Error {
  readonly code: string
  readonly text: Message
  constructor(code: string, text: Message, cause?: unknown) {
    super(render(text), { cause })
    this.text = text
    this.name = 'StartFailure'
    this.code = code
  }

  get reason(): StoredReason {
    return { code: this.code, text: this.text }
  }
}

/** The attempts that each runtime has. A runtime that did not respond is absent, which differs from an empty list. */
export type Observed = ReadonlyMap<RuntimeName, readonly Found[]>

export interface DeviceCheck {
  /** Set if the attempt was seen to have other GPUs than its own. */
  readonly mismatch?: StoredReason | undefined
  /** Why the probe failed, as part of a sentence. */
  readonly warning?: string | undefined
}
