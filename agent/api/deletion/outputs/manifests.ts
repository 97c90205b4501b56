import { Readable } from 'node:stream'
import pMap from 'p-map'
import { failedWith, ProblemError } from '../../../../contract/index.ts'
import { isStorageHolder } from '../../../state/storage/output-storage.ts'
import { intactHolders } from '../../../state/storage/replication.ts'
import { serversOf } from '../../../state/tasks/servers.ts'
import type { StoredOutput } from '../../../state/state.ts'
import type { TreeTotals } from '../../../store/trees/split.ts'
import type { Writer } from '../../blobs.ts'
import type { ServiceDeps } from '../../context.ts'

/** Returns the holders that a tree passes on. A node's mark of damage would not apply to the new digest. */
export function holdersOf({ cluster }: ServiceDeps, tree: StoredOutput): readonly string[] {
  const intact = intactHolders(cluster.state(), tree)
  return intact.length ? intact : tree.holders
}

/**
 * Stores a new manifest for files of `source`, on its holders. Neither the quota nor a low disk prevents that.
 * `totals` is read after the manifest. Throws ProblemError `node_unreachable` or `disk_low`.
 */
export async function storeManifest(
  deps: ServiceDeps & Writer,
  source: StoredOutput,
  manifest: AsyncIterable<Buffer>,
  totals: TreeTotals,
): Promise<StoredOutput> {
  const { blobs, lease, outputStorage } = deps
  const { holders, as_of, original = source.sha256 } = source
  const body = Readable.from(manifest)
  const { sha256, bytes } = await lease.put(body, { belowFloor: true }).finally(() => body.destroy())
  const storage = holders.find(isStorageHolder)
  await (storage ? outputStorage.put(storage, sha256, blobs.read(sha256)) : replicate(deps, sha256, holders))
  const sizes = await pMap(totals.blobs, ([blob, size]) => size ?? packSize(deps, blob, holders), {
    concurrency: 4,
  })
  const stored = sizes.reduce((sum, size) => sum + size, bytes)
  return {
    sha256,
    files: totals.files,
    bytes: totals.bytes,
    stored,
    holders,
    ...(as_of && { as_of }),
    ...(storage && { original }),
  }
}

/** Another node stands in for a holder that is down, which fetches the manifest when it is back. */
async function replicate(
  { lease, cluster }: Writer,
  sha256: string,
  holders: readonly string[],
): Promise<void> {
  const copyTo = (nodes: readonly string[]) => lease.copyTo(sha256, nodes, { belowFloor: true })
  const copies = new Set([cluster.self.node, ...(await copyTo(holders))])
  const servers = serversOf(cluster.state())
  for (const node of servers.keys())
    if (copies.size < 2 && !holders.includes(node)) for (const one of await copyTo([node])) copies.add(one)
  if (copies.size >= Math.min(2, holders.length) && holders.some((node) => copies.has(node))) return
  const names = holders.filter((node) => !copies.has(node)).map((node) => servers.get(node)?.name ?? node)
  throw new ProblemError(
    'node_unreachable',
    `Could not store the new list of files on ${names.join(' and ')}.`,
    {
      hint: 'Try again when the node responds, and its disk is not completely full.',
    },
  )
}

/** The pack is not verified, because a damaged file must not prevent a deletion. */
async function packSize({ blobs }: ServiceDeps, pack: string, holders: readonly string[]): Promise<number> {
  try {
    const { bytes, body } = await blobs.open(pack, holders, { start: 0, end: 0, unverified: true })
    await body.toArray()
    return bytes
  } catch (error) {
    if (failedWith(error, 'not_found')) return 0
    throw error
  }
}
