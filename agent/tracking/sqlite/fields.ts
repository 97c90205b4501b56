// Stores the fields of runs, and counts the bytes of runs against their limits.
import { limits } from '../../../contract/api/limits.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Field } from '../../state/tracking/rows.ts'
import type { Connection } from './connection.ts'
import type { RunHeader } from './runs.ts'

type Sizes = Partial<Pick<RunHeader, 'field_bytes' | 'data_bytes' | 'file_bytes' | 'files'>>

/** MLflow keeps this tag equal to the run's name. */
export const nameTag = 'mlflow.runName'
/** The approximate size in bytes of a row and its index entries, without its texts. */
export const rowBytes = 200
export const sizeOf = (text: string) => rowBytes + Buffer.byteLength(text)

export const fieldOf = (db: Connection, id: string, kind: Field[0], key: string): string | undefined =>
  db.column<string>(
    'SELECT value FROM fields JOIN runs ON n = run WHERE id = ? AND fields.kind = ? AND key = ?',
    ...[id, storedKind(kind), key],
  )[0]

const storedKind = (kind: Field[0]) => (kind === 'config' ? 'param' : kind)

/** Stores fields, and charges the run for them and for further `bytes`. */
export const store = (db: Connection, run: RunHeader, fields: readonly Field[], bytes = 0) =>
  charge(db, run, { field_bytes: setFields(db, run, fields) + bytes })

/** Stores a field of the cluster's own, of which a run has only a few. A full run must still be able to end and expire. */
export const record = (db: Connection, run: RunHeader, field: Field) =>
  charge(db, run, { field_bytes: setFields(db, run, [field]) }, false)

/** Returns the number of bytes added. */
export function setFields(db: Connection, { n, kind: runKind }: RunHeader, fields: readonly Field[]): number {
  let added = 0
  for (const [kind, key, value] of fields) {
    const [before] = db.column<string>(
      'DELETE FROM fields WHERE run = ? AND kind = ? AND key = ? RETURNING value',
      ...[n, storedKind(kind), key],
    )
    // The error omits the stored value, because a token that may log cannot always read.
    if (kind === 'param' && before !== undefined && before !== value?.toWellFormed())
      throw new ProblemError('conflict', `Parameter ${key} already has another value.`, {
        hint: 'Parameters cannot be changed. Start a new run, or use a tag.',
      })
    if (before !== undefined) added -= sizeOf(key + before)
    if (value === null) continue
    added += sizeOf(key + value)
    db.run(
      'INSERT INTO fields VALUES (?, ?, ?, ?, ?)',
      n,
      storedKind(kind),
      key,
      value.trim() ? Number(value) : null,
      value,
    )
    if (runKind === 'run' && kind === 'tag' && key === nameTag)
      db.run('UPDATE runs SET name = ? WHERE n = ?', value.slice(0, 500), n)
  }
  return added
}

/** Adds to the sizes of a run and to its owner's usage. Throws if that exceeds a limit, unless `isLimited` is false. */
export function charge(db: Connection, run: RunHeader, sizes: Sizes, isLimited = true): void {
  const { field_bytes = 0, data_bytes = 0, file_bytes = 0, files = 0 } = sizes
  const exceeds = (added: number, total: number, limit: number) => isLimited && added > 0 && total > limit
  if (
    exceeds(field_bytes, run.field_bytes + field_bytes, limits.runBytes) ||
    exceeds(files, run.files + files, limits.runFiles)
  )
    throw new ProblemError(
      'too_large',
      `A run can have at most ${limits.runFiles} files, and ${limits.runBytes / 2 ** 20} MiB of parameters, tags and metric names.`,
      { hint: 'Start a new run. Pass the step as an argument, not as part of the name.' },
    )
  db.run(
    `UPDATE runs SET field_bytes = field_bytes + ?, data_bytes = data_bytes + ?, file_bytes = file_bytes + ?,
     files = files + ? WHERE n = ?`,
    ...[field_bytes, data_bytes, file_bytes, files, run.n],
  )
  const bytes = field_bytes + data_bytes
  if (exceeds(bytes, addUsage(db, run.owner, bytes, file_bytes), limits.trackingBytes))
    throw new ProblemError(
      'storage_quota_exceeded',
      `The runs and metrics of ${run.owner} have reached the limit of ${limits.trackingBytes / 2 ** 30} GiB.`,
      { hint: 'Delete old runs with `submarine runs delete --permanent`, or run `submarine trash empty`.' },
    )
}

export const addUsage = (db: Connection, owner: string, bytes: number, fileBytes: number): number =>
  db.column<number>(
    `INSERT INTO usage VALUES (?1, ?2, ?3)
     ON CONFLICT DO UPDATE SET bytes = bytes + ?2, file_bytes = file_bytes + ?3 RETURNING bytes`,
    ...[owner, bytes, fileBytes],
  )[0] ?? 0
