// The parts of the write rules that add, delete and restore the files of a run.
import { limits } from '../../../contract/api/limits.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { parentOf } from '../../../contract/trees/path.ts'
import type { StoredFile, TrackingWrite } from '../../state/tracking/rows.ts'
import type { Connection } from './connection.ts'
import { charge, record, sizeOf } from './fields.ts'
import { fileOf, filesIn } from './files.ts'
import { headerOf, type RunHeader } from './runs.ts'
import { deletedByKey } from './trash.ts'

/** Adds or replaces a file. Throws ProblemError `conflict` if a directory has its name, or a file that of its directory. */
export function putFile(db: Connection, run: RunHeader, { path, sha256, bytes, holders }: StoredFile): void {
  let other = filesIn(db, run.n, path, 1)[0]
  for (let at = parentOf(path); at; at = parentOf(at)) other ??= fileOf(db, run.n, at)
  if (other)
    throw new ProblemError('conflict', `Cannot store ${path}, because the run has the file ${other.path}.`, {
      hint: 'A file and a directory cannot have the same name. Choose another path.',
    })
  const before = fileOf(db, run.n, path)
  db.run('REPLACE INTO files VALUES (?, ?, ?, ?, ?)', run.n, path, sha256, bytes, holders.join())
  const row = before ? {} : { files: 1, data_bytes: sizeOf(path) }
  charge(db, run, { ...row, file_bytes: bytes - (before?.bytes ?? 0) })
}

/** Deletes a file or directory. With `trash`, the files move to a deleted row of the kind `files`. */
export function deleteFiles(
  db: Connection,
  run: RunHeader,
  { path, trash }: Extract<TrackingWrite, { type: 'delete_files' }>,
  time: number,
): void {
  const one = fileOf(db, run.n, path)
  const files = one ? [one] : filesIn(db, run.n, path, limits.runFiles)
  if (!files.length || (trash && headerOf(db, trash.id))) return
  const data_bytes = files.reduce((sum, file) => sum + sizeOf(file.path), 0)
  const file_bytes = files.reduce((sum, file) => sum + file.bytes, 0)
  charge(db, run, { files: -files.length, data_bytes: -data_bytes, file_bytes: -file_bytes })
  if (!trash)
    return files.forEach((file) => db.run('DELETE FROM files WHERE run = ? AND path = ?', run.n, file.path))
  const name = `${run.name}/${path}`.slice(0, 500)
  db.run(
    "INSERT INTO runs (id, kind, project, owner, name, source_run, deleted_at) VALUES (?, 'files', ?, ?, ?, ?, ?)",
    ...[trash.id, run.project, run.owner, name, run.id, time],
  )
  const row = headerOf(db, trash.id) as RunHeader
  for (const file of files)
    db.run('UPDATE files SET run = ? WHERE run = ? AND path = ?', row.n, run.n, file.path)
  charge(db, row, { files: files.length, data_bytes, file_bytes, field_bytes: sizeOf(name) }, false)
  record(db, row, ['attribute', deletedByKey, trash.by])
}

/** Adds deleted files to their run again. Throws ProblemError `already_exists` if a path is taken. */
export function restoreFiles(db: Connection, run: RunHeader, files: readonly StoredFile[]): void {
  for (const [added, file] of files.entries()) {
    if (fileOf(db, run.n, file.path))
      throw new ProblemError('already_exists', `Run ${run.id} has a newer file ${file.path}.`, {
        hint: 'Delete that file first.',
      })
    putFile(db, { ...run, files: run.files + added }, file)
  }
}
