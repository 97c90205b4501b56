// Copies the content of a store directory with rsync, which keeps hard links, holes, owners and extended attributes.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { ProblemError } from '../../../contract/index.ts'
import { removeTree } from '../disk.ts'
import { floorOf, measureDisk } from '../space.ts'
import { storeParts } from './store-directory.ts'

const run = promisify(execFile)
/** The slash makes programs follow a part that an admin has replaced with a symlink. */
const content = [...storeParts.map((part) => `${part}/`), 'node/flushes']
const within = (directory: string, names = content) =>
  names.filter((name) => existsSync(path.join(directory, name)))

export interface CopyOptions {
  /** The agent is running. Only stored files are copied then, because no task can change them. */
  readonly isLive: boolean
  /** Also compare the content of files whose size and time match. */
  readonly verifies: boolean
  /** A file to lock, so that the rsync of a killed move has ended before another one starts. */
  readonly lock: string
  readonly signal: AbortSignal
  readonly onProgress: (bytes: number, total: number) => void
}

/** Throws ProblemError `unsupported` unless rsync is installed. */
export async function checkRsync(): Promise<void> {
  await run('rsync', ['--version']).catch(() => {
    throw new ProblemError('unsupported', 'Moving the store directory requires rsync.', {
      hint: 'Install it, for example with `apt install rsync`.',
    })
  })
}

/** Makes `to` a durable copy, and skips the files that it already has. Throws ProblemError `disk_low` or `conflict`. */
export async function copyStore(from: string, to: string, options: CopyOptions): Promise<void> {
  const { isLive, signal } = options
  for (const name of within(to))
    if (!existsSync(path.join(from, name))) await removeTree(path.resolve(to, name))
  const [total, done] = await Promise.all([bytesIn(from, signal), bytesIn(to, signal)])
  const disk = measureDisk(to)
  const needed = total - done + floorOf(disk.total)
  if (disk.free < needed)
    throw new ProblemError(
      'disk_low',
      `Not enough disk space in ${to}: ${formatBytes(disk.free)} free, and ${formatBytes(needed)} needed.`,
      { hint: 'Free some space there, or choose another disk.' },
    )
  // The figures of rsync count every hard link, and leave out the files of an earlier run.
  const report = () =>
    options.onProgress(Math.min(total, done + Math.max(0, disk.free - measureDisk(to).free)), total)
  await rsync(from, within(from, isLive ? ['blobs/', 'streams/'] : content), to, options, report)
  await run('sync', ['--file-system', to], { signal })
}

async function rsync(from: string, names: string[], to: string, options: CopyOptions, report: () => void) {
  if (!names.length) return
  const { isLive, verifies, lock, signal } = options
  const flags = '-aHAXSR --numeric-ids --delete --modify-window=-1 --no-inc-recursive --info=progress2'
  const args = [...flags.split(' '), ...(verifies ? ['--checksum'] : []), ...names, `${to}/`]
  const child = spawn('flock', ['--no-fork', lock, 'rsync', ...args], { cwd: from, signal })
  let errors = ''
  child.stderr.on('data', (chunk: Buffer) => (errors = (errors + chunk.toString()).slice(0, 1000)))
  child.stdout.on('data', report)
  const [code] = (await once(child, 'close')) as [number | null]
  const haveFilesChanged = code === 23 || code === 24
  if (code === 0 || (isLive && haveFilesChanged)) return
  throw new ProblemError('conflict', `Failed to copy ${from} to ${to}: ${errors.split('\n')[0]}`, {
    hint: `The node still uses ${from}. Fix the cause, and run the same command again to continue.`,
  })
}

/** When files vanish meanwhile, du fails and still prints the total. */
async function bytesIn(cwd: string, signal: AbortSignal): Promise<number> {
  const { stdout = '' } = await run('du', ['-sck', '/dev/null', ...within(cwd)], { cwd, signal }).catch(
    (error: { stdout?: string }) => error,
  )
  signal.throwIfAborted()
  return 1024 * Number(/(?:^|\n)(\d+)\t.*\n$/.exec(stdout)?.[1] ?? 0)
}
