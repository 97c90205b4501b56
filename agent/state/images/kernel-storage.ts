// A user's kernels share most of their blobs, and the storage quota counts each blob once.
import { workloadRefs } from '../core/references.ts'
import type { State } from '../state.ts'

/** Limits the size of a build's row. Further blobs are the smallest ones, and count for each kernel. */
const mostListed = 512
/** Hex digits. No user can find two blobs whose digests share that many. */
const prefixLength = 28

/** Returns `StoredOutput.blobs` for the blobs of a kernel. */
export const listBlobs = (blobs: readonly (readonly [sha256: string, bytes: number])[]): string[] =>
  blobs
    .toSorted(([, a], [, b]) => b - a)
    .slice(0, mostListed)
    .map(([sha256, bytes]) => `${sha256.slice(0, prefixLength)}:${bytes}`)

/** Returns by how many bytes the sizes of a user's kernels exceed the size of their distinct blobs. */
export function sharedKernelBytes({ workloads, tasks }: State, user: string): number {
  const seen = new Set<string>()
  let shared = 0
  for (const build of workloadRefs.find(workloads, 'kind:build')) {
    if (build.owner !== user) continue
    for (const blob of tasks.get(build.tasks[0] ?? '')?.artifacts?.blobs ?? [])
      if (seen.has(blob)) shared += Number(blob.slice(prefixLength + 1))
      else seen.add(blob)
  }
  return shared
}
