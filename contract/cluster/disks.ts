import type { Disk } from './nodes.ts'

/** Returns the percentage that df shows. */
export const percentUsed = ({ used, free }: Disk): number => Math.ceil((100 * used) / (used + free || 1))

export type DiskPart = 'stored' | 'caches' | 'images' | 'other'

/** Returns what fills a disk, the largest part first. `stored` is the size of the cluster's data on it, in bytes. */
export function partsOf({ used, evictable = 0, images = 0 }: Disk, stored = 0): [DiskPart, number][] {
  const parts: [DiskPart, number][] = [
    ['stored', stored],
    ['caches', evictable],
    ['images', images],
    ['other', used - stored - evictable - images],
  ]
  return parts.filter(([, bytes]) => bytes > 0).sort((a, b) => b[1] - a[1])
}
