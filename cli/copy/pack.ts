import type { Stats } from 'node:fs'
import { lstat, open, readdir, readlink } from 'node:fs/promises'
import { encodeName } from '../../contract/trees/path.ts'
import { tarEnd, tarHeader, tarPadding } from '../../contract/trees/tar-writer.ts'
import type { Tally } from './tally.ts'
import { toBinary, toBytes } from './tar-format.ts'

interface Found {
  /** The local path and the name in the archive, as binary strings. */
  readonly file: string
  readonly name: string
  readonly stats: Stats
}

type Counter = Pick<Tally, 'files' | 'total' | 'add' | 'skip'>

/** Yields a tar stream of a file or directory, stored under `name`. With the name `.`, it has only the contents. */
export async function* pack(source: string, name: string, tally: Counter): AsyncGenerator<Buffer> {
  const all = (skip: Counter['skip']) => walk(toBinary(source), toBinary(name), skip)
  tally.total = 0
  for await (const { stats } of all(() => undefined)) if (stats.isFile()) tally.total += stats.size
  for await (const found of all((file, error) => tally.skip(file, error)))
    if (found.name !== '.') yield* packOne(found, tally)
  yield tarEnd
}

async function* walk(file: string, name: string, skip: Counter['skip']): AsyncGenerator<Found> {
  try {
    const stats = await lstat(toBytes(file))
    yield { file, name, stats }
    if (!stats.isDirectory()) return
    for (const child of await readdir(toBytes(file), 'latin1'))
      yield* walk(`${file}/${child}`, `${name}/${child}`, skip)
  } catch (error) {
    skip(file, error)
  }
}

async function* packOne({ file, name, stats }: Found, tally: Counter): AsyncGenerator<Buffer, void, void> {
  // Windows has no execute bits, and a directory without them could not be entered.
  const mode = process.platform === 'win32' ? 0o755 : stats.mode & 0o777
  const entry = { path: encodeName(toBytes(name)), mode, mtime: stats.mtime }
  if (stats.isDirectory()) return yield tarHeader({ ...entry, type: 'Directory' })
  if (stats.isSymbolicLink())
    return yield tarHeader({
      ...entry,
      type: 'SymbolicLink',
      linkpath: encodeName(await readlink(toBytes(file), 'buffer')),
    })
  if (!stats.isFile()) return tally.skip(file, new Error('It is not a file, directory or symlink.'))
  const handle = await open(toBytes(file)).catch((error: unknown) => tally.skip(file, error))
  if (!handle) return
  try {
    yield tarHeader({ ...entry, type: 'File', size: stats.size })
    for (let left = stats.size; left > 0;) {
      const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(Math.min(left, 512 * 1024)))
      if (bytesRead === 0) throw new Error(`${toBytes(file).toString()} became shorter while it was copied.`)
      left -= bytesRead
      yield buffer.subarray(0, bytesRead)
      tally.add(bytesRead)
    }
    yield tarPadding(stats.size)
    tally.files++
  } finally {
    await handle.close()
  }
}
