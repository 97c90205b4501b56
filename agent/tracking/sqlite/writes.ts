// Every node applies the same writes in the same order, so nothing here may depend on the node or its clock.
import { hash } from 'node:crypto'
import { limits } from '../../../contract/api/limits.ts'
import { type ProblemBody, ProblemError } from '../../../contract/api/problem.ts'
import { expiredTag, filesExpiredTag, heartbeatAttribute } from '../../../contract/tracking/run.ts'
import type { Field, TrackingBatchRow, TrackingWrite } from '../../state/tracking/rows.ts'
import { decodePoints, pointBytes } from '../points.ts'
import { isCurrentBlock } from '../wandb/row-blocks.ts'
import type { Connection } from './connection.ts'
import { addUsage, charge, fieldOf, nameTag, record, setFields, sizeOf, store } from './fields.ts'
import { deleteFiles, putFile, restoreFiles } from './file-writes.ts'
import { fileOf, filesIn } from './files.ts'
import { loggerField, loggersOf } from './loggers.ts'
import { deleteMedia, hasMedia, isRowBlock, putMedia, rewindMedia } from './media.ts'
import { moveRun } from './moves.ts'
import { expirableFiles, expirableHistories } from './retention.ts'
import { headerOf, type RunHeader } from './runs.ts'
import { appendPoints, dropHistory, replacePoints, rewindSeries } from './series.ts'
import { awaitTaskAgain, continuesRun, reopen, reportStatus, sharedKeys } from './shared-runs.ts'
import { deletedByKey, isLiveRoot } from './trash.ts'
import { handOver } from './handover.ts'

type Of<T extends TrackingWrite['type']> = Extract<TrackingWrite, { type: T }>

const dayOf = (time: number) => new Date(time).toISOString().slice(0, 10)
const rememberedWrites = 500_000

/** Applies batches. Returns the problem of each write, or null if it succeeded. Throws if the disk fails. */
export function applyBatches(db: Connection, batches: readonly TrackingBatchRow[]): (ProblemBody | null)[][] {
  return batches.map(({ writes, time, resource_version }) => {
    db.run('UPDATE progress SET applied = ?', resource_version)
    return applyWrites(db, writes, time)
  })
}

/** Like `applyBatches`, for the writes of one batch. */
export function applyWrites(db: Connection, writes: readonly TrackingWrite[], time: number) {
  return writes.map((given): ProblemBody | null => {
    try {
      db.transaction(() => {
        const write = isLate(db, given) ? additionsOf(db, given) : given
        const rule = write && (rules[write.type] as (db: Connection, write: unknown, time: number) => void)
        rule?.(db, write, time)
      })
      return null
    } catch (error) {
      if (isLocalFailure(error)) throw error
      return (error instanceof ProblemError ? error : new ProblemError('internal', String(error))).toProblem()
    }
  })
}

/**
 * Whether a spooled write arrives after a later attempt of its task has written to the same run. The run records the
 * newest attempt of each task that has been retried.
 */
function isLate(db: Connection, { sender, ...write }: TrackingWrite): boolean {
  if (!sender || !('id' in write)) return false
  const key = `attempt:${sender.task}`
  const newest = Number(fieldOf(db, write.id, 'attribute', key) ?? 1)
  if (sender.attempt > newest) {
    store(db, existing(db, write.id), [['attribute', key, String(sender.attempt)]])
    if (sender.continues) awaitTaskAgain(db, write.id, sender.task)
  }
  return sender.attempt < newest
}

/** Returns the part of a late write that overwrites nothing. The later attempt has rolled back the points of event files. */
function additionsOf(db: Connection, write: TrackingWrite): TrackingWrite | undefined {
  if (write.type === 'put_file')
    return fileOf(db, existing(db, write.id).n, write.file.path) ? undefined : write
  if (write.type === 'media') {
    const { n } = existing(db, write.id)
    const entries = write.entries.filter((entry) =>
      write.replaces ? isCurrentBlock(db, n, entry) : !hasMedia(db, n, entry),
    )
    return write.replaces && !entries.length ? undefined : { ...write, entries, replaces: undefined }
  }
  if (write.type !== 'log' || write.replaces) return undefined
  const fields = write.fields.filter(([kind, key]) => fieldOf(db, write.id, kind, key) === undefined)
  return { ...write, fields }
}

/** Other errors repeat on every node and every retry. See https://sqlite.org/rescode.html. */
function isLocalFailure(error: unknown): boolean {
  const { errcode = 1 } = error as { errcode?: number }
  return ![1, 18, 19, 20, 25].includes(errcode & 0xff)
}

const rules: { [T in TrackingWrite['type']]: (db: Connection, write: Of<T>, time: number) => void } = {
  create(db, { run, fields, deleted_project }) {
    const { id, kind, owner, name, status, start_time, source_run, job } = run
    if (headerOf(db, id)) return
    // A late model or artifact stays with its run, so that it is restored with it.
    const source = deleted_project ? headerOf(db, source_run ?? '') : undefined
    const project = source && source.project === deleted_project ? source.project : run.project
    db.run(
      `INSERT INTO runs (id, kind, project, owner, name, status, start_time, source_run, workload, task, awaits_task, job)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      ...[id, kind, project, owner, name, status, start_time, source_run],
      ...[job?.experiment ?? null, job?.task ?? null, Number(!!job && kind === 'run'), JSON.stringify(job)],
    )
    const header = existing(db, id)
    const all = kind === 'run' ? [...fields, ['tag', nameTag, name] as const] : fields
    charge(db, header, { field_bytes: sizeOf(JSON.stringify(run)) + setFields(db, header, all) })
  },

  join(db, { id, alias, logger, entry, change: { name, project }, fields }, time) {
    if (headerOf(db, alias)) return
    const run = active(db, id)
    db.run(
      "INSERT INTO runs (id, kind, project, owner, source_run) VALUES (?, 'alias', ?, ?, ?)",
      ...[alias, run.project, run.owner, id],
    )
    // A later attempt continues the entry of an earlier one.
    const before = loggersOf(db, run.n)[logger]
    store(db, run, [loggerField(logger, { ...entry, ...before, attempt: entry.attempt })])
    rules.log(db, { type: 'log', id, logger, fields, series: [] }, time)
    rules.edit(db, { type: 'edit', id, logger, change: { name, status: entry.status } }, time)
    if (entry.status) db.run('UPDATE runs SET end_time = NULL WHERE n = ?', run.n)
    if (project) moveRun(db, run, project, run.n)
  },

  edit(db, { id, logger, sender, change }, time) {
    const { name, deleted, project } = change
    const run = deleted === undefined ? active(db, id) : existing(db, id)
    if (run.kind === 'files') {
      const files = filesIn(db, run.n, '', limits.runFiles)
      rules.purge(db, { type: 'purge', id }, time)
      return restoreFiles(db, active(db, run.source_run ?? ''), files)
    }
    if (change.deleted_by || deleted === false)
      record(db, run, ['attribute', deletedByKey, change.deleted_by ?? null])
    const status = change.status && reportStatus(db, run, change.status, logger, sender)
    const end_time = status === 'RUNNING' && change.status !== status ? undefined : change.end_time
    if (project) moveRun(db, run, project, 0)
    db.run(
      'UPDATE runs SET status = ?, end_time = ?, deleted_at = ? WHERE n = ?',
      ...[status ?? run.status, end_time ?? run.end_time, deleted ? time : null, run.n],
    )
    if (change.start_time) db.run('UPDATE runs SET start_time = ? WHERE n = ?', change.start_time, run.n)
    if (name) store(db, run, [['tag', nameTag, name]])
  },

  log(db, { id, logger, sender, replaces, ...given }) {
    const run = active(db, id)
    const shared = sharedKeys(db, run, logger)
    // A continued script logs its parameters again, and some differ, such as the checkpoint that it starts from.
    const own = continuesRun(sender, run)
      ? given.fields.map(([kind, ...rest]): Field => [kind === 'param' ? 'config' : kind, ...rest])
      : given.fields
    const fields = shared ? own.flatMap((field) => shared.field(field)) : own
    const series = given.series.map(([key, points]) => [shared?.metric(key) ?? key, points] as const)
    const sizes = { field_bytes: setFields(db, run, fields), data_bytes: 0 }
    if (shared && logger && series[0]) reopen(db, run, logger, series[0][1])
    // An event file that is read again repeats its rollbacks, so the points after them must be stored again too.
    // wandb can import the same points again after their run was purged. They are in order, so repetitions are found anyway.
    const isRepeat = !replaces && logger !== 'wandb' && isRetry(db, id, series)
    for (const [key, points] of isRepeat ? [] : series) {
      const { added, isNew } = (replaces ? replacePoints : appendPoints)(db, run.n, key, decodePoints(points))
      sizes.data_bytes += added * pointBytes
      if (isNew) sizes.field_bytes += sizeOf(key)
    }
    charge(db, run, sizes)
  },

  rewind(db, write) {
    const { id, logger, keys, step, time } = write
    const run = active(db, id)
    const shared = sharedKeys(db, run, logger)
    for (const key of keys) {
      const metric = shared?.metric(key) ?? key
      const { removed, isGone } = rewindSeries(db, run.n, metric, step, time)
      if (removed)
        charge(db, run, { data_bytes: -removed * pointBytes, field_bytes: isGone ? -sizeOf(metric) : 0 })
      const bytes = rewindMedia(db, run.n, key, write)
      if (bytes) charge(db, run, { data_bytes: -bytes })
    }
  },

  media(db, write) {
    const run = active(db, write.id)
    charge(db, run, { data_bytes: putMedia(db, run.n, write) })
  },

  put_file: (db, { id, file }) => putFile(db, active(db, id), file),

  delete_files: (db, write, time) => deleteFiles(db, existing(db, write.id), write, time),

  hand_over: handOver,

  copied(db, { sha256, holders }) {
    db.run('UPDATE files SET holders = ? WHERE sha256 = ?', holders.join(), sha256)
  },

  /** MLflow's exit handler reports FINISHED even after an exception, so a task's failure also overrides its last run. */
  task_ended(db, { task, status, reason, time }) {
    // A client with heartbeats that has not finished its run was killed, for example in an earlier attempt.
    if (status === 'FINISHED')
      db.run(
        `UPDATE runs SET status = 'FAILED', end_time = max(start_time, ?3) WHERE awaits_task AND task = ?1 AND status = 'RUNNING'
           AND EXISTS (SELECT 1 FROM fields WHERE run = n AND kind = 'attribute' AND key = ?2)`,
        ...[task, heartbeatAttribute, time],
      )
    db.run(
      `UPDATE runs SET reason = ?2, end_time = coalesce(end_time, max(start_time, ?3)),
         status = iif(status IN ('FAILED', 'KILLED'), status, ?4)
       WHERE awaits_task AND task = ?1 AND (status IN ('RUNNING', 'SCHEDULED') OR ?4 = 'FAILED' AND n =
         (SELECT n FROM runs WHERE awaits_task AND task = ?1 AND workload NOT LIKE 'ses-%' ORDER BY n DESC LIMIT 1))`,
      ...[task, JSON.stringify(reason), time, status],
    )
    db.run('UPDATE runs SET awaits_task = 0 WHERE awaits_task AND task = ?', task)
  },

  delete_orphans(db, { project }, time) {
    db.run(
      `UPDATE runs SET deleted_at = ? WHERE n IN (SELECT n FROM runs WHERE project = ? AND ${isLiveRoot} ORDER BY n LIMIT 500)`,
      ...[time, project],
    )
  },

  purge(db, { id, only_if }) {
    const now = only_if && headerOf(db, id)
    if (now && (now.project !== only_if.project || (only_if.deleted && now.deleted_at === null))) return
    const purged = db.all<RunHeader>(
      `DELETE FROM runs WHERE id = ?1
         OR source_run = ?1 AND (owner, project) = (SELECT owner, project FROM runs WHERE id = ?1)
       RETURNING owner, field_bytes, data_bytes, file_bytes`,
      id,
    )
    for (const run of purged) addUsage(db, run.owner, -run.field_bytes - run.data_bytes, -run.file_bytes)
  },

  expire(db, { id }, time) {
    const run = existing(db, id)
    const [history] = expirableHistories(db, run.n - 1, run.n)
    if (!history) return
    dropHistory(db, run.n)
    deleteMedia(db, run.n, isRowBlock)
    const field_bytes = setFields(db, run, [['tag', expiredTag, dayOf(time)]])
    charge(db, run, { field_bytes, data_bytes: -history.bytes })
  },

  /** A model version has its own references to the blobs of its files. */
  expire_files(db, { id }, time) {
    const run = existing(db, id)
    if (!expirableFiles(db, run.n - 1, run.n).length) return
    const paths = db.column<string>('DELETE FROM files WHERE run = ? RETURNING path', run.n)
    const bytes = paths.reduce((sum, path) => sum + sizeOf(path), deleteMedia(db, run.n, `NOT ${isRowBlock}`))
    charge(db, run, { files: -run.files, file_bytes: -run.file_bytes, data_bytes: -bytes })
    const source = headerOf(db, run.source_run ?? '')
    for (const one of source ? [run, source] : [run]) record(db, one, ['tag', filesExpiredTag, dayOf(time)])
  },

  /** Projects are in the state. */
  project() {},

  stale() {
    throw new ProblemError('stale_attempt', 'This attempt of the task is no longer running.')
  },
}

/** Recognizes points that were sent before, even if their chunks are too many for `appendPoints` to compare. */
function isRetry(db: Connection, id: string, series: Of<'log'>['series']): boolean {
  if (!series.length) return false
  const digest = hash('sha256', JSON.stringify([id, series]), 'buffer').subarray(0, 16)
  const [n] = db.column<number>('INSERT OR IGNORE INTO recent_writes (digest) VALUES (?) RETURNING n', digest)
  if (n) db.run('DELETE FROM recent_writes WHERE n = ?', n - rememberedWrites)
  return !n
}

function existing(db: Connection, id: string): RunHeader {
  const run = headerOf(db, id)
  if (!run) throw new ProblemError('not_found', `Run ${id} not found.`)
  return run
}

function active(db: Connection, id: string): RunHeader {
  const run = existing(db, id)
  if (run.deleted_at === null) return run
  throw new ProblemError('conflict', `Run ${id} is deleted.`, {
    hint: `Restore it with \`submarine runs restore ${id}\`.`,
  })
}
