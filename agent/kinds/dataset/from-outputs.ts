import { Readable } from 'node:stream'
import pMap from 'p-map'
import { type Actor, actorName, limits, type Tree } from '../../../contract/index.ts'
import { partsOf } from '../../../contract/trees/entry.ts'
import { checkTreeSize } from '../../../contract/trees/upload.ts'
import { checkDailyUploads, checkQuota, copied, limited, maxTreeBytes } from '../../api/blobs.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { storeTree } from '../../api/data/store-tree.ts'
import type { findOutput } from '../../api/workloads/inputs.ts'
import { recall } from '../../cluster/recall.ts'
import { isOnStorage } from '../../state/output-storage.ts'
import { isCheapCopy } from '../../state/rules/storage.ts'
import { supportsLevel } from '../../state/rules/upgrade.ts'
import { Provisional } from '../../store/blobs/provisional.ts'
import { sizeOf, subtree } from '../model/register.ts'
import { paidBytes } from '../../store/quota/measure.ts'

type Output = Awaited<ReturnType<typeof findOutput>>

/**
 * Returns a tree of the actor's that outlives the experiment, and shares the blobs of its outputs. The files are copied
 * only if they have left the nodes for a storage, or while a node has version 0.3. Throws ProblemError.
 */
export async function treeFromOutputs(deps: ServiceDeps, actor: Actor, output: Output): Promise<Tree> {
  const { cluster, blobs } = deps
  const { row, task, view, path } = output
  const copy = async () =>
    storeTree(deps, actor, await Array.fromAsync(subtree(view, path)), (file) => view.content.read(file))
  if (isOnStorage(view.tree) || !supportsLevel(cluster.state(), 3)) return copy()
  checkDailyUploads(deps, actor)
  const added = new Provisional(blobs)
  const { manifest, files, bytes, sizes } = await writeManifest(added, output)
  // An empty manifest is the same as an uploaded one.
  if (!manifest.bytes) return copy()
  const { sha256 } = manifest
  const { holders } = view.tree
  // A pack counts in full, also if the dataset uses only a part of it.
  const stored = await pMap(sizes, ([blob, size]) => size ?? sizeOf(deps, blob, view), { concurrency: 8 })
  const charged = stored.reduce((sum, size) => sum + size, manifest.bytes)
  const paid =
    actor.kind === 'user' ? await paidBytes(deps, actor.name, { sha256, holders, stored: charged }) : 0
  try {
    checkTreeSize(0, bytes, maxTreeBytes(deps, actor))
    if (actor.kind === 'user' && !isCheapCopy(cluster.state(), actor.name, charged - paid, paid))
      checkQuota(deps, actor, { sha256, bytes: charged - paid })
  } catch (error) {
    added.undo()
    throw error
  }
  await copied(deps, sha256, manifest.bytes)
  await blobs.copyTo?.(sha256, holders)
  await recall(cluster, row.id)
  await cluster.propose(
    {
      type: 'blob.create',
      sha256,
      bytes: charged,
      paid,
      holders,
      by: actorName(actor),
      tree: { bytes, blobs: [], from_outputs: true },
      outputs: { task: task.id, sha256: view.tree.sha256 },
    },
    actor,
  )
  return { sha256, files, bytes }
}

/** `sizes` has the size of each blob in bytes, or undefined for a pack. */
async function writeManifest(blobs: Provisional, { view, path }: Output) {
  const found = { files: 0, bytes: 0, sizes: new Map<string, number | undefined>() }
  async function* lines() {
    // The space distinguishes this manifest from that of an upload of the same files.
    let text = ' '
    for await (const entry of subtree(view, path)) {
      if (entry.type === 'file') found.files++
      found.bytes += entry.bytes
      for (const [blob] of partsOf(entry)) found.sizes.set(blob, entry.parts ? undefined : entry.bytes)
      text += `${JSON.stringify(entry)}\n`
      if (text.length < 256 * 1024) continue
      yield text
      text = ''
    }
    if (text.trim()) yield text
  }
  const manifest = await blobs.put(limited(Readable.from(lines()), limits.manifestBytes))
  return { manifest, ...found }
}
