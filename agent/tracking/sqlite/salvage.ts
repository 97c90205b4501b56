import { damagedTag } from '../../../contract/tracking/run.ts'
import type { TrackingBatchRow } from '../../state/tracking/rows.ts'
import { pointBytes, unpackPoints } from '../points.ts'
import { partNames, parts, sqlOf } from './checksums.ts'
import type { Connection } from './connection.ts'
import { rowBytes } from './fields.ts'
import { mediaBytes } from './media.ts'
import { type FoundRecord, recordsIn } from './pages.ts'
import type { LostPart } from './runs.ts'
import { appendPoints } from './series.ts'
import { applyBatches } from './writes.ts'

/**
 * Fills an empty database with the intact rows of a damaged file. Tags the runs that have lost data, and returns their IDs.
 * `batches` are those that the state has retained, after the index `trimmed`.
 */
export function salvage(
  db: Connection,
  file: string,
  trimmed: number,
  batches: readonly TrackingBatchRow[],
): string[] {
  if (!trimmed) return db.transaction(() => replay(db, file, batches))
  db.exec(`
    PRAGMA foreign_keys = OFF;
    BEGIN;
    DELETE FROM progress;
    CREATE TABLE expected (part INT, parent INT, item, sum, PRIMARY KEY (part, parent, item)) WITHOUT ROWID;
    CREATE TEMP TABLE run_ids (id, n INT);
    CREATE TEMP TABLE run_projects (project, kind, deleted_at, start_time, n INT UNIQUE);
    CREATE TEMP TABLE series_keys (run, key, n INT UNIQUE);
    CREATE TEMP TABLE lost (run INT, what, UNIQUE (run, what))`)
  for (const record of recordsIn(file)) {
    const table = tableOf(record)
    const { rowid = null, values } = record
    // An INTEGER PRIMARY KEY is stored as the rowid.
    if (['runs', 'series', 'chunks', 'media'].includes(table ?? '')) values[0] = rowid
    if (table) db.run(`INSERT OR IGNORE INTO ${table} VALUES (${values.map(() => '?').join()})`, ...values)
  }
  if (!db.get('SELECT 1 FROM expected WHERE part = 0 AND sum')) deleteChangedRows(db)
  restoreFromIndexes(db)
  const missing = deleteOrphans(db)
  tagIncompleteRuns(db)
  if (!db.get('SELECT 1 FROM progress')) db.run('INSERT INTO progress VALUES (?)', trimmed)
  db.exec('DROP TABLE expected; COMMIT')
  return [...db.column<string>('SELECT id FROM runs WHERE n IN (SELECT run FROM lost)'), ...missing]
}

function replay(db: Connection, file: string, batches: readonly TrackingBatchRow[]): [] {
  applyBatches(db, batches)
  // A restore from a backup changes the holders without a batch.
  for (const record of recordsIn(file))
    if (tableOf(record) === 'files')
      db.run('UPDATE files SET holders = ?5 WHERE sha256 = ?3', ...record.values)
  return []
}

/** A page does not name its table, so the types of a record's values decide: number, text, blob or "-" for NULL. */
const shapes = Object.entries({
  progress: /^row n$/,
  runs: /^row -ttn.{16}$/,
  series: /^row -nt.{9}$/,
  chunks: /^row -n{5}bb$/,
  media: /^row -ntnntnb$/,
  fields: /^key ntt.t$/,
  expected: /^key nn.n$/,
  run_ids: /^key tn$/,
  run_projects: /^key nt.nn$/,
  series_keys: /^key ntn$/,
})

function tableOf({ rowid, values }: FoundRecord): string | undefined {
  const types = values.map((value) =>
    value === null ? '-' : typeof value === 'object' ? 'b' : typeof value === 'string' ? 't' : 'n',
  )
  const shape = `${rowid === undefined ? 'key' : 'row'} ${types.join('')}`
  const table = shapes.find(([, pattern]) => pattern.test(shape))?.[0]
  const [first, , , number, text] = values
  // Other indexes have the same shape, with a task or with the run that logged a model.
  if (table === 'run_ids' && !/^(m-)?[0-9a-f]{32}$/.test(String(first))) return undefined
  // A field's number is the value of its text.
  return table === 'fields' && number !== null && (!text || Number(text) !== number) ? 'files' : table
}

function deleteChangedRows(db: Connection): void {
  for (const part of partNames) {
    const { id, table } = parts[part]
    const { key, sum } = sqlOf(part)
    // A row without a checksum is intact if only the checksum was lost. If a row is missing too, its key has changed.
    const isAnyMissing = db.get(
      'SELECT parent, item FROM expected WHERE part = ?1 EXCEPT SELECT parent, item FROM checksums WHERE part = ?1 LIMIT 1',
      id,
    )
    db.exec(`DELETE FROM ${table} WHERE ${sum} ${isAnyMissing ? 'IS NOT' : '!='}
      (SELECT sum FROM expected WHERE (part, parent, item) = (${key}))`)
  }
  db.exec('DELETE FROM files WHERE length(sha256) != 64')
}

/** A page has the rows of many runs or series. Their other data must not be lost with it. */
function restoreFromIndexes(db: Connection): void {
  db.exec(`
    INSERT INTO lost SELECT n, 'status' FROM run_projects WHERE n NOT IN (SELECT n FROM runs);
    INSERT OR IGNORE INTO runs (n, id, kind, project, owner, name, status, start_time, deleted_at, job)
      SELECT n, id, kind, project, '', coalesce((SELECT value FROM fields WHERE run = n AND key = 'mlflow.runName'), id),
        'FAILED', start_time, deleted_at, 'null'
      FROM run_projects JOIN run_ids USING (n) WHERE n IN (SELECT run FROM lost) AND (kind = 'model') = (id LIKE 'm-%');
    UPDATE chunks SET series = -abs(series) WHERE series NOT IN (SELECT n FROM series)`)
  for (const n of db.column<number>('SELECT n FROM chunks WHERE series < 0 ORDER BY n')) {
    const chunk = db.get<{ run: number; key: string; points: Uint8Array }>(
      'SELECT run, key, points FROM chunks JOIN series_keys ON series_keys.n = -series WHERE chunks.n = ?',
      n,
    )
    if (chunk) appendPoints(db, chunk.run, chunk.key, unpackPoints(chunk.points))
  }
}

/** Deletes the rows of runs that could not be restored. Returns the ID of each such run, or else its name or number. */
function deleteOrphans(db: Connection): string[] {
  const missing = db.column<string>(`
    SELECT coalesce(min(id), (SELECT value FROM fields WHERE run = n AND key = 'mlflow.runName'), 'run number ' || n)
    FROM (SELECT run AS n FROM fields UNION SELECT run FROM files UNION SELECT run FROM series UNION SELECT run FROM lost)
      LEFT JOIN run_ids USING (n)
    WHERE n NOT IN (SELECT n FROM runs) GROUP BY n`)
  for (const table of ['fields', 'files', 'series', 'media'])
    db.exec(`DELETE FROM ${table} WHERE run NOT IN (SELECT n FROM runs)`)
  db.exec('DELETE FROM chunks WHERE series NOT IN (SELECT n FROM series)')
  db.exec("DELETE FROM runs WHERE kind = 'alias' AND coalesce(source_run, '') NOT IN (SELECT id FROM runs)")
  return missing
}

/** Compares each run's rows with the sizes that it was charged for. That also works if the checksums are lost. */
function tagIncompleteRuns(db: Connection): void {
  const total = (table: string, sql: string) => `(SELECT total(${sql}) FROM ${table} WHERE run = runs.n)`
  const sizeOf = (text: string) => `${rowBytes} + octet_length(${text})`
  const header = ['id', 'kind', 'project', 'owner', 'name', 'status', 'start_time', 'source_run'].map(
    (name) => `'${name}', ${name}`,
  )
  const fieldBytes = `${sizeOf(`json_object(${header.join()}) || job`)} + ${total('fields', sizeOf('key || value'))} + ${total('series', sizeOf('key'))}`
  const dataBytes = `${total('series', `count * ${pointBytes}`)} + ${total('files', sizeOf('path'))} + ${total('media', mediaBytes)}`
  const count = `(SELECT total(length(points)) / ${pointBytes} FROM chunks WHERE series = series.n)`
  // The name and status may have changed since the run was charged for them.
  const lacksFields = `field_bytes > ${fieldBytes} + ${rowBytes / 2}`
  const losses: [LostPart, string][] = [
    ['metrics', `run FROM series WHERE count != ${count}`],
    [
      'media',
      `parent FROM expected WHERE part = ${parts.media.id} AND parent IN (SELECT n FROM runs) AND item NOT IN (SELECT n FROM media)`,
    ],
    // Lost media explains missing bytes, unless the name of a metric can be missing too.
    [
      'metrics',
      `n FROM runs WHERE files = ${total('files', '1')} AND data_bytes > ${dataBytes}
      AND (${lacksFields} OR n NOT IN (SELECT run FROM lost WHERE what = 'media'))`,
    ],
    ['files', `n FROM runs WHERE files > ${total('files', '1')}`],
    ['parameters or tags', `n FROM runs WHERE ${lacksFields}`],
  ]
  for (const [what, runs] of losses) db.run(`INSERT OR IGNORE INTO lost (what, run) SELECT ?, ${runs}`, what)
  db.exec(`
    INSERT INTO fields SELECT run, 'tag', '${damagedTag}', NULL, group_concat(what, ', ') FROM lost
      WHERE run IN (SELECT n FROM runs) GROUP BY run ON CONFLICT DO UPDATE SET value = value || ', ' || excluded.value;
    UPDATE series SET count = ${count} WHERE run IN (SELECT run FROM lost);
    UPDATE runs SET field_bytes = ${fieldBytes}, data_bytes = ${dataBytes}, files = ${total('files', '1')},
      file_bytes = ${total('files', 'bytes')} WHERE n IN (SELECT run FROM lost);
    INSERT INTO usage SELECT owner, sum(field_bytes + data_bytes), sum(file_bytes) FROM runs GROUP BY owner`)
}
