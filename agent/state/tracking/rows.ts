import type { StoredReason } from '../../../contract/index.ts'
import type { Media } from '../../../contract/tracking/media.ts'
import type { RunJob } from '../../../contract/tracking/run.ts'
import type { Versioned } from '../core/versioned.ts'
import type { Alert } from '../settings/rows.ts'

/** A run, or a logged model or a version of a wandb artifact, which also have parameters, tags, metrics and files. */
export interface NewRun {
  readonly id: string
  /** A row of the kind `files` holds deleted files of its `source_run`. */
  readonly kind: 'run' | 'model' | 'artifact' | 'files'
  /** The project's number. */
  readonly project: number
  readonly owner: string
  readonly name: string
  readonly status: string
  /** Milliseconds since 1970, like all times of runs. */
  readonly start_time: number
  readonly job: RunJob | null
  /** The run that logged a model or an artifact. */
  readonly source_run: string | null
}

/** The libraries that log to runs. If two use the same key in one run, the earlier one in this list gets it. */
export const loggers = ['mlflow', 'sdk', 'wandb', 'tensorboard', 'csv'] as const
export type RunLogger = (typeof loggers)[number]

/** The state of one logger in a task's run. */
export interface LoggerEntry {
  readonly attempt: number
  /** When the logger started. */
  readonly time: number
  /** The name that the script gave, or "" if it gave none. Old runs lack it. */
  readonly name?: string
  /** Set if this logger created the run. */
  readonly created?: true
  /** The status that the logger has reported. A logger that does not start runs has a `part` instead. */
  readonly status?: string
  /** The directory of its event files, or "" for the task's own run. */
  readonly part?: string
}

/**
 * A named text of a run. null removes it. A `param` cannot be changed. A `config` is stored as a `param`,
 * and replaces its value. A `dataset` is JSON with at least `name`, `digest`
 * and `context`. The key of an `input` or `output` is the ID of a logged model.
 */
export type Field = readonly [
  kind: 'param' | 'config' | 'tag' | 'dataset' | 'input' | 'output' | 'attribute',
  key: string,
  value: string | null,
]

export interface StoredFile {
  readonly path: string
  readonly sha256: string
  readonly bytes: number
  readonly holders: readonly string[]
}

export interface RunChange {
  readonly name?: string | undefined
  readonly status?: string | undefined
  readonly start_time?: number | undefined
  readonly end_time?: number | undefined
  readonly deleted?: boolean | undefined
  readonly deleted_by?: string | undefined
  /** The number of the project to move the run to. */
  readonly project?: number | undefined
}

/** `content` is the result of `packMedia`, in base64. */
export type EncodedMedia = readonly [
  key: string,
  step: number,
  time: number,
  type: Media['type'],
  content: string,
]

/** Deletes the points and media of these keys from `step` on, except those logged after `time`. */
export interface Rewind {
  readonly keys: readonly string[]
  readonly step: number
  readonly time: number
}

/** The attempt that a write comes from. */
export interface Sender {
  readonly task: string
  readonly attempt: number
  /** The attempt goes on with the runs of the earlier ones. */
  readonly continues?: true
}

/** A change to the run database. Each one is applied completely or not at all, and can be repeated. */
export type TrackingWrite =
  /** `deleted_project` is the project that the run was meant for. */
  (
    | { type: 'create'; run: NewRun; fields: readonly Field[]; deleted_project?: number }
    /** `recover_for` moves the run to that user's project for recovered runs. */
    | { type: 'edit'; id: string; change: RunChange; recover_for?: string }
    /** Adds a logger to a run, and makes `alias` another ID of the run. */
    | {
        type: 'join'
        id: string
        alias: string
        logger: RunLogger
        entry: LoggerEntry
        change: RunChange
        fields: readonly Field[]
      }
    /**
     * `series` has the points of each key, as `encodePoints` returns them. With `replaces`, a step that does
     * not rise rolls its series back, as in TensorBoard.
     */
    | {
        type: 'log'
        id: string
        fields: readonly Field[]
        series: readonly (readonly [string, string])[]
        replaces?: true
      }
    | ({ type: 'rewind'; id: string } & Rewind)
    /** `replaces` works as for `log`. `alert` is sent when the write is committed. */
    | { type: 'media'; id: string; entries: readonly EncodedMedia[]; replaces?: true; alert?: Alert }
    /** Gives one user's runs in a project to another, or only those of `workloads`. */
    | { type: 'hand_over'; project: number; from: string; to: string; workloads?: readonly string[] }
    | { type: 'put_file'; id: string; file: StoredFile }
    /** `trash` has the ID under which the files can be restored, and the user who deletes them. */
    | { type: 'delete_files'; id: string; path: string; trash?: { id: string; by: string } }
    | { type: 'copied'; sha256: string; holders: readonly string[] }
    | { type: 'task_ended'; task: string; status: string; reason: StoredReason | null; time: number }
    /** With `only_if`, a run that was moved or restored meanwhile is skipped. */
    | { type: 'purge'; id: string; only_if?: { project: number; deleted: boolean } | undefined }
    /** Marks up to 500 runs of a project that no longer exists as deleted. */
    | { type: 'delete_orphans'; project: number }
    /** Deletes the metric history of a run, unless the run is pinned or running. */
    | { type: 'expire'; id: string }
    /** Like `expire`, for the files and media of a run, logged model or artifact. */
    | { type: 'expire_files'; id: string }
    /** Adds tags to a project, or creates one that a task needed during an outage. Only a spool has this write. */
    | {
        type: 'project'
        number: number
        create?: { readonly owner: string; readonly name: string; readonly title: string }
        tags: Readonly<Record<string, string>>
      }
    /** Replaces a write of an attempt that is no longer running. */
    | { type: 'stale' }
  ) & { sender?: Sender | undefined; logger?: RunLogger | undefined }

/** Writes that not every run database has saved yet. The key is the index of their log entry. */
export interface TrackingBatchRow extends Versioned {
  /** The index of the batch before this one. */
  readonly previous: number
  readonly time: number
  readonly bytes: number
  readonly writes: readonly TrackingWrite[]
}

/** Describes the retained batches. The only row's key is `self`. */
export interface TrackingRow extends Versioned {
  readonly last: number
  /** Batches up to this index exist only in the run databases. */
  readonly trimmed: number
  readonly bytes: number
  /** The bytes of each user's runs and their files, as of a few seconds ago. */
  readonly usage: readonly (readonly [user: string, bytes: number])[]
  /** The number of the newest entry that has arrived from each node's spool. */
  readonly forwarded?: Readonly<Record<string, number>>
}
