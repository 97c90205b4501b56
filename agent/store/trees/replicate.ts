import { pMapIterable } from 'p-map'
import { ProblemError } from '../../../contract/index.ts'
import type { Lease, TransferOptions } from '../store.ts'
import { blobsOfTree } from './manifest.ts'

export interface ReplicateOptions extends TransferOptions {
  readonly blobs: Pick<Lease, 'open' | 'size' | 'replicate'>
  /** Trees with the same key go to the same node, which then needs only their new blobs. */
  readonly key: string
  /** How long to wait for a second node, in ms. A large file waits longer, and a transfer that advances never times out. */
  readonly patienceMs: number
  readonly signal: AbortSignal
}

/** A slow network still transfers this much. */
const slowestBytesPerMs = 2048
const longestStallMs = 15 * 60_000

/**
 * Replicates a tree of this node, and returns the nodes that have all of it: only this one if no other was available.
 * Throws ProblemError `not_found` if one of its blobs is missing.
 */
export async function replicateTree(
  { sha256 }: { sha256: string },
  options: ReplicateOptions,
): Promise<string[]> {
  const { blobs, signal } = options
  const holders = await sendTree(sha256, options)
  if (holders.length > 1) return holders
  for await (const [blob] of blobsOfTree(blobs, { sha256, holders })) {
    signal.throwIfAborted()
    if ((await blobs.size(blob)) === undefined)
      throw new ProblemError('not_found', `File ${blob} not found on this agent.`)
  }
  return holders
}

async function sendTree(sha256: string, options: ReplicateOptions): Promise<string[]> {
  const reported = new Map<string, number>()
  const replicate = (blob: string, preferred = options.preferred) => {
    let arrived = 0
    // A blob that is sent to a further node counts once.
    const onProgress = (bytes: number) => {
      const more = (arrived += bytes) - (reported.get(blob) ?? 0)
      if (more <= 0) return
      reported.set(blob, arrived)
      options.onProgress?.(more)
    }
    return replicateBlob(blob, { ...options, preferred, onProgress })
  }
  // If a node has no space for a large file, the rest of the tree follows that file to another node.
  for (let round = 1, preferred = options.preferred; ; round++) {
    const holders = await replicate(sha256, preferred)
    const all = holders.length > 1 ? blobsOfTree(options.blobs, { sha256, holders }) : []
    let others: string[] | undefined
    for await (const nodes of pMapIterable(all, ([blob]) => replicate(blob, holders), { concurrency: 4 })) {
      if (nodes[1] === holders[1]) continue
      others = nodes
      break
    }
    options.signal.throwIfAborted()
    if (!others) return holders
    if (others.length < 2 || round >= 3) return others.slice(0, 1)
    preferred = others
  }
}

async function replicateBlob(blob: string, options: ReplicateOptions): Promise<string[]> {
  const { blobs, key, patienceMs, signal, priority, preferred } = options
  const stallMs = Math.min(longestStallMs, ((await blobs.size(blob)) ?? 0) / slowestBytesPerMs)
  const stalled = new AbortController()
  using timer = setTimeout(() => stalled.abort(), patienceMs + stallMs)
  const onProgress = (bytes: number) => {
    timer.refresh()
    options.onProgress?.(bytes)
  }
  return await blobs.replicate(blob, AbortSignal.any([signal, stalled.signal]), key, {
    priority,
    onProgress,
    preferred,
  })
}
