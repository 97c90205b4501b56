import { stat, statfs } from 'node:fs/promises'

/** The space of a file system, in bytes. `path` is a directory on it. */
export interface DiskSample {
  readonly path: string
  readonly free: number
  readonly total: number
  /** As in df. Blocks that are reserved for root are neither used nor free. */
  readonly used: number
  /** The size of the caches that are deleted when space runs out. */
  readonly evictable?: number
  /** The size of Docker's images. */
  readonly images?: number
}

const intervalMs = 30_000

/** Measures each file system once, under the first of its directories. Directories that cannot be read are left out. */
export async function sampleDisks(directories: readonly (string | undefined)[]): Promise<DiskSample[]> {
  const byDevice = new Map<number, DiskSample>()
  for (const path of directories.filter((one) => one !== undefined)) {
    const [directory, disk] = await Promise.allSettled([stat(path), statfs(path)])
    if (directory.status === 'rejected' || disk.status === 'rejected' || byDevice.has(directory.value.dev))
      continue
    const { bavail, bfree, blocks, bsize } = disk.value
    byDevice.set(directory.value.dev, {
      path,
      free: bavail * bsize,
      total: blocks * bsize,
      used: (blocks - bfree) * bsize,
    })
  }
  return [...byDevice.values()]
}

/** Adds the size of Docker's images to the sample of the file system that has `directory`. */
export async function withImages(
  samples: DiskSample[],
  directory: string | undefined,
  images: number | undefined,
): Promise<DiskSample[]> {
  if (directory === undefined || images === undefined) return samples
  const deviceOf = async (path: string) => (await stat(path).catch(() => undefined))?.dev
  const [wanted, ...devices] = await Promise.all(
    [directory, ...samples.map(({ path }) => path)].map(deviceOf),
  )
  return samples.map((one, at) => (devices[at] === wanted ? { ...one, images } : one))
}

/**
 * Returns a function that gives the latest samples, and renews them in the background. While a disk hangs, it gives
 * none and starts no further measurement. `measure` must not reject.
 */
export function latestDisks(measure: () => Promise<DiskSample[]>): () => readonly DiskSample[] {
  let samples: DiskSample[] = []
  let measuredAt = -Infinity
  let running: Promise<void> | undefined
  async function renew() {
    samples = await measure()
    measuredAt = performance.now()
    running = undefined
  }
  return () => {
    const ageMs = performance.now() - measuredAt
    if (ageMs > intervalMs) running ??= renew()
    return ageMs > 2 * intervalMs ? [] : samples
  }
}
