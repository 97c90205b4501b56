import type { RunFile } from '../../../contract/tracking/run.ts'
import type { StoredFile } from '../../state/tracking/rows.ts'
import { intact } from './checksums.ts'
import type { Connection } from './connection.ts'

/** The bounds of the paths in a directory. "0" is the character after "/", and a blob sorts after every text. */
const inside = (path: string) =>
  path ? ([`${path}/`, `${path}0`] as const) : (['', Buffer.alloc(1)] as const)

function selectFiles(db: Connection, where: string, ...values: (string | number | Buffer)[]) {
  return db
    .all<StoredFile & { holders: string }>(
      `SELECT path, sha256, bytes, holders FROM files WHERE ${intact.files} AND ${where}`,
      ...values,
    )
    .map((row): StoredFile => ({ ...row, holders: row.holders.split(',').filter(Boolean) }))
}

export const fileOf = (db: Connection, run: number, path: string): StoredFile | undefined =>
  selectFiles(db, 'run = ? AND path = ?', run, path)[0]

/** Returns the files at every depth of a directory ("" is the top), by path. */
export const filesIn = (db: Connection, run: number, path: string, limit: number, after = ''): StoredFile[] =>
  selectFiles(
    db,
    'run = ? AND path > max(?, ?) AND path < ? ORDER BY path LIMIT ?',
    run,
    after,
    ...inside(path),
    limit,
  )

/** Returns the files and directories in a directory that follow the entry `after`. */
export function childrenOf(db: Connection, run: number, path: string, limit: number, after = ''): RunFile[] {
  const [start, end] = inside(path)
  const children: RunFile[] = []
  // No path has a control character, so "\x01" gives the first possible path after a file.
  let from = after && after + (fileOf(db, run, after) ? '\x01' : '0')
  while (children.length < limit) {
    const where = 'run = ? AND path >= max(?, ?) AND path < ? ORDER BY path LIMIT 1'
    const [next] = selectFiles(db, where, run, from, start, end)
    if (!next) break
    const slash = next.path.indexOf('/', start.length)
    const name = slash < 0 ? next.path : next.path.slice(0, slash)
    children.push({ path: name, type: slash < 0 ? 'file' : 'directory', bytes: slash < 0 ? next.bytes : 0 })
    from = name + (slash < 0 ? '\x01' : '0')
  }
  return children
}

/** A blob of run files, with one of the runs that have it. */
export type RunBlob = StoredFile & { readonly id: string; readonly owner: string; readonly project: number }

/** Returns one file for each of the next digests, with the holders of all files that have the digest. */
export const blobsAfter = (db: Connection, after: string): RunBlob[] =>
  db
    .all<RunBlob & { holders: string }>(
      `SELECT path, sha256, bytes, group_concat(DISTINCT holders) AS holders, id, owner, project
       FROM files CROSS JOIN runs ON n = run
       WHERE sha256 > ? AND ${intact.files} GROUP BY sha256 ORDER BY sha256 LIMIT 2000`,
      after,
    )
    .map((row) => ({ ...row, holders: [...new Set(row.holders.split(','))].filter(Boolean) }))
