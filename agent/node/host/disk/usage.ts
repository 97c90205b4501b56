import { statfsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { floorOf } from '../../../store/space.ts'
import { within } from '../deadline.ts'
import { ask } from '../tool.ts'
import { deletedFiles } from './open-files.ts'

export interface Footprint {
  /** Host directories that belong to the attempt: its container's writable layer and its image's volumes. */
  readonly folders: readonly string[]
  /** Size of the writable layer in bytes, if its directory cannot be read. */
  readonly bytes: number
  /** Host paths that are mounted writable. */
  readonly mounts: readonly string[]
  /** Its processes, which may hold deleted files open. */
  readonly pids: readonly number[]
}

/**
 * A task can exhaust three things: the disk of the tasks' directories, the disk of the containers' writable layers (often the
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
  return totalOf(output ?? '')
}

/** Returns the total in the output of `du -c`. */
export const totalOf = (output: string): number => Number(/(?:^|\n)(\d+)\t.*\n$/.exec(output)?.[1] ?? 0)
