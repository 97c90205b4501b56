import { statfsSync } from 'node:fs'
import { lstat, readdir, readFile, readlink, stat } from 'node:fs/promises'
import { floorOf } from '../../store/space.ts'
import { within } from '../deadline.ts'
import { ask } from '../detect/tool.ts'
import type { Footprint } from '../runtime.ts'

/**
 * What a task can exhaust: the disk of the tasks' directories, the disk of the containers' writable layers (often the
 * same one), and inodes. An inode counts as its share of the disk's bytes, so that all three can be compared.
 */
export const pools = ['files', 'layers', 'inodes'] as const
export type Pool = (typeof pools)[number]

/** Bytes that an attempt holds in each pool. */
export interface DiskUsage extends Readonly<Record<Pool, number>> {
  /** The attempt holds something whose size cannot be measured. */
  readonly opaque: boolean
}

/** An attempt's usage at a time when the disk had enough free space. `at` is in ms since the epoch. */
export interface Baseline extends Readonly<Record<Pool, number>> {
  readonly at: number
  /** Free bytes of each pool; null for a disk that could not be read. */
  readonly free: Readonly<Record<Pool, number | null>>
}

/** The baseline for this usage at the present levels. */
export function baselineOf(
  { files, layers, inodes }: Readonly<Record<Pool, number>>,
  at: number,
  levels: Levels,
): Baseline {
  const free = (pool: Pool) => (levels[pool].free < Infinity ? levels[pool].free : null)
  return {
    files,
    layers,
    inodes,
    at,
    free: { files: free('files'), layers: free('layers'), inodes: free('inodes') },
  }
}

/** Free bytes of a pool, and the free bytes below which the node takes no new work. */
export interface Level {
  readonly free: number
  readonly floor: number
}
export type Levels = Readonly<Record<Pool, Level>>

/** Reads the levels of the disks under the tasks' directories and the engine's layers. `floor` overrides the default. */
export function readLevels(tasks: string, layers: string | undefined, floor?: number): Levels {
  const [own, engine] = [tasks, layers].map((directory) => {
    const { bavail = Infinity, bsize = 1, blocks = 0, ffree = 0, files = 0 } = statDisk(directory) ?? {}
    const inodes = files ? (blocks * bsize * ffree) / files : Infinity
    const least = floor ?? floorOf(blocks * bsize)
    return { bytes: { free: bavail * bsize, floor: least }, inodes: { free: inodes, floor: least } }
  }) as [Record<'bytes' | 'inodes', Level>, Record<'bytes' | 'inodes', Level>]
  const inodes = engine.inodes.free < own.inodes.free ? engine.inodes : own.inodes
  return { files: own.bytes, layers: engine.bytes, inodes }
}

/** No task is stopped for a disk that cannot be read. */
function statDisk(directory: string | undefined) {
  try {
    return directory === undefined ? undefined : statfsSync(directory)
  } catch {
    return undefined
  }
}

/** Measures an attempt's directory and its footprint, deleted files that it holds open included. */
export async function measureUsage(
  root: string,
  { folders, bytes, mounts, pids }: Footprint,
  { allThreads, signal }: { allThreads: boolean; signal: AbortSignal },
): Promise<DiskUsage> {
  const { dev } = await stat(root)
  const [files, layers, inodes, deleted] = await Promise.all([
    du('-k', [root], signal),
    du('-k', folders, signal),
    du('--inodes', [root, ...folders], signal),
    deletedFiles(pids, dev, allThreads, signal),
  ])
  const disk = statDisk(root)
  const shared = await devicesOf(mounts.filter((mount) => !mount.startsWith(root)))
  return {
    files: files * 1024 + deleted.files,
    layers: layers * 1024 + bytes + deleted.layers,
    inodes: disk?.files ? ((inodes + deleted.count) * disk.blocks * disk.bsize) / disk.files : 0,
    opaque: deleted.opaque || shared.includes(dev),
  }
}

/** Asks in a child process, because a dead network file system would block one of the agent's few I/O threads. */
async function devicesOf(mounts: readonly string[]): Promise<number[]> {
  if (!mounts.length) return []
  const output = await within(2000, ask('stat', ['-c', '%d', ...mounts], 2000), 'stat').catch(() => undefined)
  return output?.trim().split('\n').map(Number) ?? []
}

const deviceOf = async (path: string) => (await stat(path).catch(() => undefined))?.dev

/** The total that `du` reports. It fails when files vanish while it runs, and prints the total all the same. */
export async function du(
  unit: string,
  directories: readonly string[],
  signal?: AbortSignal,
): Promise<number> {
  if (!directories.length) return 0
  const output = await ask('du', ['-scx', unit, ...directories], 600_000, signal).catch(
    (error: unknown) => ((error as Error).cause as { readonly stdout?: string }).stdout,
  )
  signal?.throwIfAborted()
  return Number(/(?:^|\n)(\d+)\t.*\n$/.exec(output ?? '')?.[1] ?? 0)
}

/** Deleted files that the processes still hold on the disk `dev` or in their container's layer. See proc(5). */
async function deletedFiles(pids: readonly number[], dev: number, allThreads: boolean, signal: AbortSignal) {
  const found = { files: 0, layers: 0, count: 0, opaque: false }
  const seen = new Set<string>()
  const note = (error: NodeJS.ErrnoException) =>
    void (found.opaque ||= !['ENOENT', 'ESRCH'].includes(error.code ?? ''))
  for (const pid of pids) {
    const layer = await deviceOf(`/proc/${pid}/root/`)
    for await (const link of openFiles(pid, allThreads, note)) {
      signal.throwIfAborted()
      const target = (await readlink(link).catch(note)) ?? ''
      if (await hidesFiles(link, target)) found.opaque = true
      const file = target.endsWith(' (deleted)') ? await stat(link).catch(note) : undefined
      // Shared memory consists of deleted files too, on other devices.
      if (file?.nlink !== 0 || ![dev, layer].includes(file.dev) || seen.has(`${file.dev}:${file.ino}`))
        continue
      seen.add(`${file.dev}:${file.ino}`)
      found[file.dev === dev ? 'files' : 'layers'] += file.blocks * 512
      found.count++
    }
  }
  return found
}

/** Returns whether one of the processes has a file below one of the directories open for writing. */
export async function writesBelow(pids: readonly number[], directories: readonly string[]): Promise<boolean> {
  for (const pid of pids)
    for await (const link of openFiles(pid, false, () => undefined)) {
      const target = await readlink(link).catch(() => '')
      if (!directories.some((directory) => target.startsWith(`${directory}/`))) continue
      // The mode of the link is the mode in which the file was opened.
      if (((await lstat(link).catch(() => undefined))?.mode ?? 0) & 0o200) return true
    }
  return false
}

/** Links to what a process has open or mapped. A thread can have descriptors of its own. */
async function* openFiles(pid: number, allThreads: boolean, failed: (error: Error) => undefined) {
  const threads = allThreads ? ((await readdir(`/proc/${pid}/task`).catch(failed)) ?? []) : [pid]
  for (const directory of threads.map((thread) => `/proc/${pid}/task/${thread}/fd`))
    for (const fd of (await readdir(directory).catch(failed)) ?? []) yield `${directory}/${fd}`
  // A process whose first thread has exited shows its mappings only under another thread's id.
  const live = threads.at(-1) ?? pid
  const maps = (await readFile(`/proc/${live}/maps`, 'latin1').catch(failed)) ?? ''
  for (const [, from, to] of maps.matchAll(
    /(?<=^|\n)0{0,15}([0-9a-f]{1,16})-0{0,15}([0-9a-f]{1,16}) [^\n]* \(deleted\)\n/g,
  ))
    yield `/proc/${live}/map_files/${from}-${to}`
}

/** A Unix socket with descriptors in flight, or an io_uring, keeps files alive that /proc does not list. */
async function hidesFiles(link: string, target: string): Promise<boolean> {
  if (!target.startsWith('socket:')) return target.includes('[io_uring]')
  return /^scm_fds: [1-9]/m.test(await readFile(link.replace('/fd/', '/fdinfo/'), 'latin1').catch(() => ''))
}
