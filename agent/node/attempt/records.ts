import { randomBytes } from 'node:crypto'
import { mkdir, readdir, rename } from 'node:fs/promises'
import path from 'node:path'
import type { StoredReason, RuntimeName } from '../../../contract/index.ts'
import type { TaskReport } from '../../state/commands.ts'
import type { StoredTree, TaskRow } from '../../state/state.ts'
import type { Baseline } from '../host/disk/usage.ts'
import { absent, readJson, removeFile, writeJson } from '../host/files.ts'
import type { TreeRef } from '../../store/trees/manifest.ts'
import { attemptKey } from './key.ts'
import { bootId } from '../host/proc.ts'
import type { Bind, Exit, Found, Layer } from './runtime.ts'
import type { Message } from '../../../contract/messages/catalog.ts'

/**
 * The agent's record of an attempt. It is written before each step, so an agent that is killed at any point can
 * resume.
 */
export interface AttemptRecord {
  readonly v: 1
  readonly task: string
  readonly attempt: number
  readonly workload: string
  readonly runtime: RuntimeName
  /** The UUIDs of the attempt's GPUs, if they were recorded. */
  readonly gpus?: readonly string[]
  /** The task's API token. The cluster stores only its digest, so it is empty after an adoption. */
  readonly token: string
  /** The token of a private session's login. */
  readonly login?: string
  /** The host's boot ID when the attempt was started. */
  readonly bootId: string
  /**
   * preparing: not started. starting: possibly started. running: started.
   * ended: the exit is known, and the outputs are being saved. collected: the final report is ready.
   */
  readonly phase: 'preparing' | 'starting' | 'running' | 'ended' | 'collected'
  readonly startedAt: string | null
  /** The start time in ms since boot, which is not affected by changes to the wall clock. */
  readonly beganAt?: number
  /** Set while it is paused because its lease expired, in ms since boot. */
  readonly pausedAt?: number | undefined
  /** Set from before its GPU state is saved until that is restored, in ms since boot. */
  readonly suspendedAt?: number | undefined
  /** Set from before a suspension freezes it. Nothing else may thaw it. */
  readonly isFrozen?: true | undefined
  /** The length of its earlier pauses and suspensions together, in ms. */
  readonly pausedMs?: number
  /** Why this agent ended it, if it did. */
  readonly stopped: StopCause | null
  /** The time between SIGTERM and SIGKILL, once a stop has been ordered. */
  readonly graceSeconds?: number
  /** When the grace period ends, in ms since 1970. */
  readonly killAt?: number
  /** The time limit, in seconds, for which the job script has got its signal. */
  readonly signalledLimit?: number
  /** Why the agent made it fail: it held too much disk, or its server was unready. */
  readonly violation?: StoredReason
  /** Why the agent sent SIGKILL after a GPU check. Has no effect if the attempt exited by itself first. */
  readonly wrongGpus?: StoredReason
  /** It may be stopped for exceeding its share of a GPU. An agent that did not set this had promised no limit. */
  readonly isShareLimit?: true
  /** Bytes of disk that the task requested. */
  readonly diskRequest?: number
  readonly diskBaseline?: Baseline
  /** When it last wrote a log line, a metric or a file (ms since 1970), and `bytesWrittenBy` at the last check. */
  readonly activity?: {
    readonly at: number
    readonly longestPauseMs: number
    readonly written?: number | undefined
  }
  /** When the files of a remote attempt were prepared here. After an adoption, that is later than its start. */
  readonly preparedAt?: string
  readonly owner?: string
  /** Its container's writable layer, once the engine has named it. */
  readonly layer?: Layer | undefined
  /** The outputs of an earlier attempt that it started with. */
  readonly restored?: (StoredTree & Pick<TreeRef, 'without'>) | undefined
  /** Set for a rank with peers. See `attemptBoundary`. */
  readonly boundary?: number | undefined
  /** The directory whose event files go to the task's own run. */
  readonly eventsDirectory?: string
  /** The same for the logs of a CSVLogger. */
  readonly csvLog?: string
  /** The mounts of its inputs, which stay cached while the record exists. */
  readonly inputs?: readonly Bind[]
  /** The notes about its Hugging Face models that have been reported. */
  readonly modelNotes?: readonly Message[]
  /** Its reports carry these, so that they stay on the job. */
  readonly warnings?: readonly Message[]
  /** The IDs of the cache entries in `inputs` and `base` at its start, by their sources. */
  readonly cacheEntries?: Readonly<Record<string, string>>
  /** The processes that could hold descriptors of its files when it had exited. */
  readonly exposure?: Exposure | undefined
  /** For a build: the cached kernel whose files are linked into its output directory, and their size. */
  readonly base?: { readonly source: string; readonly bytes: number } | undefined
  /** The name of its owner's cache on this node. */
  readonly cache?: string
  /** The warnings about the image and the working directory are in the log. */
  readonly hasStartNotes?: true
  /** One of its processes was killed for lack of memory, and the log says so. */
  readonly oomKilled?: true
  /** The end of its log is missing, and the log could not say so. */
  readonly isLogTruncated?: true
  /** The port of its server. */
  readonly port?: number
  readonly volumes?: readonly MountedVolume[]
  /** The outputs in its report lack files, which must stay on this node. */
  readonly hasUnsavedFiles?: boolean
  /** Its files were written to disk after its exit, so a crash of the host cannot have damaged them. */
  readonly isFlushed?: true
  readonly exit: Exit | null
  readonly report: TaskReport | null
}

/** No process, only processes that file permissions restrict, or also processes that they do not. */
export type Exposure = 'none' | 'users' | 'root'

/** A volume that an attempt mounts. */
export interface MountedVolume {
  /** `OWNER/NAME`. */
  readonly id: string
  readonly name: string
  /** Its directory on this host, and where the task sees it. A target of null is the home directory. */
  readonly source: string
  readonly target: string | null
  readonly readOnly: boolean
  readonly isOnTaskDisk: boolean
  /** Its usage when it was last within its limits. Absent if it is read-only. */
  readonly baseline?: Baseline
}

/**
 * Why an attempt was stopped: on request, because a task of its gang failed, at its time limit, by eviction,
 * because it ended while paused, or because the host is shutting down.
 */
export type StopCause =
  'requested' | 'peer_failed' | 'timeout' | 'evicted' | 'lease' | 'host_shutdown' | 'host_restarted'

/** Returns the boot ID of the host at the time when an attempt started. */
export const bootOf = (task: TaskRow, record?: AttemptRecord) =>
  task.runtime === 'remote' ? bootId() : (record?.bootId ?? task.boot_id ?? bootId())

export function newRecord(task: TaskRow, runtime: RuntimeName, found: Found | undefined): AttemptRecord {
  // An attempt that was announced before a reboot may have run, so it counts as started.
  const started = task.state === 'Running' || found?.startedAt != null || bootOf(task) !== bootId()
  return {
    v: 1,
    task: task.id,
    attempt: task.attempt,
    workload: task.workload,
    runtime,
    gpus: task.gpus,
    diskRequest: task.resources.disk,
    token: runtime === 'remote' && task.token_sha256 ? '' : newToken(),
    bootId: bootOf(task),
    phase: started ? 'running' : 'preparing',
    startedAt: found?.startedAt ?? task.started_at,
    stopped: null,
    exit: null,
    report: null,
  }
}

/** Stores the records of attempts, one small file each. */
export class AttemptRecords {
  readonly #directory: string
  /** Every task that ends lists the records. Without this cache, 150 tasks would open 22,500 files at once. */
  readonly #cache = new Map<string, Promise<AttemptRecord | undefined>>()

  constructor(directory: string) {
    this.#directory = directory
  }

  async open(): Promise<void> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 })
  }

  async all(): Promise<AttemptRecord[]> {
    const names = (await readdir(this.#directory)).filter((name) => name.endsWith('.json'))
    return (await Promise.all(names.map((name) => this.#cached(name)))).flatMap((record) => record ?? [])
  }

  async get(task: string, attempt: number): Promise<AttemptRecord | undefined> {
    return this.#read(fileName(task, attempt))
  }

  async put(record: AttemptRecord): Promise<void> {
    const name = fileName(record.task, record.attempt)
    await writeJson(this.#at(name), record).finally(() => this.#cache.delete(name))
  }

  async delete(task: string, attempt: number): Promise<void> {
    const name = fileName(task, attempt)
    await removeFile(this.#at(name)).finally(() => this.#cache.delete(name))
  }

  async #cached(name: string): Promise<AttemptRecord | undefined> {
    const reading = this.#cache.get(name) ?? this.#read(name)
    this.#cache.set(name, reading)
    if (!(await reading.catch(() => undefined))) this.#cache.delete(name)
    return reading
  }

  async #read(name: string): Promise<AttemptRecord | undefined> {
    try {
      const record = (await readJson(this.#at(name))) as AttemptRecord | undefined
      return record?.v === 1 ? record : undefined
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error
      // Set the corrupt file aside for inspection. The runtime and the cluster still know the attempt.
      await rename(this.#at(name), this.#at(`${name}.damaged`)).catch(absent)
      return undefined
    }
  }

  #at(name: string): string {
    return path.join(this.#directory, name)
  }
}

const fileName = (task: string, attempt: number) => `${attemptKey(task, attempt)}.json`

/** Returns a new API token for an attempt. */
export function newToken(): string {
  return `task-${randomBytes(32).toString('base64url')}`
}
