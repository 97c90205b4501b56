import { pMapIterable } from 'p-map'
import type { Blobs, TransferOptions } from '../store.ts'
import { blobsOfTree } from './manifest.ts'

export interface ReplicateOptions extends TransferOptions {
  readonly blobs: Pick<Blobs, 'open' | 'size' | 'replicate'>
  /** Trees with the same key go to the same node, which then needs only their new blobs. */
  readonly key: string
  /** How long to wait for a second node, in ms. A large file waits longer, and a transfer that advances never times out. */
  readonly patienceMs: number
  readonly signal: AbortSignal
}

/** A slow network still transfers this much. */
const slowestBytesPerMs = 2048
const longestStallMs = 3600_000

/** Replicates a tree of this node, and returns the nodes that have all of it: only this one if no other was available. */
export async function replicateTree(
  { sha256 }: { sha256: string },
  options: ReplicateOptions,
): Promise<string[]> {
  const { blobs, key, patienceMs, signal, priority } = options
  const replicate = async (blob: string, preferred = options.preferred) => {
    const ms = Math.ceil(patienceMs + ((await blobs.size(blob)) ?? 0) / slowestBytesPerMs)
    const stalled = new AbortController()
    const timer = setTimeout(() => stalled.abort(), Math.min(ms, patienceMs + longestStallMs))
    const onProgress = (bytes: number) => {
      timer.refresh()
      options.onProgress?.(bytes)
    }
    return blobs
      .replicate(blob, AbortSignal.any([signal, stalled.signal]), key, { priority, onProgress, preferred })
      .finally(() => clearTimeout(timer))
  }
  let holders = await replicate(sha256)
  const all = blobsOfTree(blobs, { sha256, holders })
  if (holders.length > 1)
    for await (const nodes of pMapIterable(all, ([blob]) => replicate(blob, holders), { concurrency: 4 })) {
      holders = holders.filter((node) => nodes.includes(node))
      if (holders.length < 2) break
    }
  signal.throwIfAborted()
  return holders
}
