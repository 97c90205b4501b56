import { Readable } from 'node:stream'
import { type Actor, actorName, limits, type Tree } from '../../../contract/index.ts'
import { checkTreeSize } from '../../../contract/trees/upload.ts'
import { checkDailyUploads, checkQuota, limited, maxTreeBytes } from '../../api/blobs.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { jobsOf, manifestLine, OutputsCopy } from '../../api/data/job-files.ts'
import { storeTree } from '../../api/data/store-tree.ts'
import type { findOutput } from '../../api/workloads/inputs.ts'
import { recall } from '../../cluster-interface/recall.ts'
import { isOnStorage } from '../../state/storage/output-storage.ts'
import { isCheapCopy } from '../../state/storage/storage.ts'
import type { Lease } from '../../store/store.ts'
import { paidBytes } from '../../store/quota/measure.ts'

type Output = Awaited<ReturnType<typeof findOutput>>
type Warnings = ReturnType<OutputsCopy['warnings']>

/**
 * Returns a tree of the actor's that outlives the experiment, and shares the blobs of its outputs. The files are copied
 * only if they have left the nodes for a storage. Throws ProblemError.
 */
export async function treeFromOutputs(
  deps: ServiceDeps,
  actor: Actor,
  output: Output,
): Promise<Tree & Warnings> {
  const { cluster, blobs } = deps
  const { view, sources } = output
  const part = new OutputsCopy(deps, output)
  const copy = async () => {
    const entries = await Array.fromAsync(part.entries())
    return {
      ...(await storeTree(deps, actor, entries, (file) => view.content.read(file))),
      ...part.warnings(),
    }
  }
  if (sources.some(({ tree }) => isOnStorage(tree))) return copy()
  checkDailyUploads(deps, actor)
  using lease = blobs.lease()
  const { manifest, files, bytes } = await writeManifest(lease, part)
  // An empty manifest is the same as an uploaded one.
  if (!manifest.bytes) return copy()
  const { sha256 } = manifest
  const charged = manifest.bytes + (await part.storedBytes())
  const tree = { sha256, holders: sources[0].tree.holders, stored: charged }
  const paid = actor.kind === 'user' ? await paidBytes(deps, actor.name, tree) : 0
  try {
    checkTreeSize(0, bytes, maxTreeBytes(deps, actor))
    if (actor.kind === 'user' && !isCheapCopy(cluster.state(), actor.name, charged - paid, paid))
      checkQuota(deps, actor, { sha256, bytes: charged - paid })
  } catch (error) {
    lease.discard()
    throw error
  }
  const holders = await part.place(lease, manifest)
  await recall(cluster, ...jobsOf(output))
  await cluster.propose(
    {
      type: 'blob.create',
      sha256,
      bytes: charged,
      paid,
      holders,
      by: actorName(actor),
      tree: { bytes, blobs: [], from_outputs: true },
      outputs: part.sourceOutputs(),
    },
    actor,
  )
  return { sha256, files, bytes, ...part.warnings() }
}

async function writeManifest(blobs: Lease, part: OutputsCopy) {
  const found = { files: 0, bytes: 0 }
  async function* lines() {
    // The space distinguishes this manifest from that of an upload of the same files.
    let text = ' '
    for await (const entry of part.entries()) {
      if (entry.type === 'file') found.files++
      found.bytes += entry.bytes
      text += manifestLine(entry)
      if (text.length < 256 * 1024) continue
      yield text
      text = ''
    }
    if (text.trim()) yield text
  }
  const manifest = await blobs.put(limited(Readable.from(lines()), limits.manifestBytes))
  return { manifest, ...found }
}
