import type { ServiceDeps } from '../context.ts'
import type { ReleasedData } from './plan.ts'

/** Returns the bytes that become free in each user's quota, and on the disks of all nodes together. */
export async function freedSpace(
  _deps: ServiceDeps,
  released: readonly ReleasedData[],
): Promise<{ quota: Map<string, number>; disk: number }> {
  const quota = new Map<string, number>()
  let disk = 0
  for (const { owner, bytes, holders } of released.flatMap(({ items }) => items)) {
    if (owner !== null) quota.set(owner, (quota.get(owner) ?? 0) + bytes)
    disk += bytes * holders.length
  }
  for (const files of released.flatMap(({ unsaved = [] }) => unsaved)) {
    quota.set(files.owner, (quota.get(files.owner) ?? 0) + files.quota)
    disk += files.bytes
  }
  return { quota, disk }
}
