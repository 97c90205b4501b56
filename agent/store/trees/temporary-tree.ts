// A tree that is computed from stored ones, such as the union of a job's outputs, is read like any other. Its manifest
// is a blob of this node that no row names, so it is computed again if it is gone.
import { Readable } from 'node:stream'
import { failedWith, formatBytes, limits, ProblemError, type TreeEntry } from '../../../contract/index.ts'
import type { Blobs, Lease } from '../store.ts'
import type { TreeRef } from './manifest.ts'

export type TemporaryStore = Pick<Blobs, 'open' | 'size' | 'lease'>

/** The manifests count against no quota, so only this many stay on the disk. */
const maxManifests = 16
/** A manifest is leased for this many ms. */
const leaseMs = 3600_000
/** Each store's manifests by their keys, the most recently used last. */
const manifests = new WeakMap<TemporaryStore, Map<string, Promise<Manifest>>>()

interface Manifest {
  readonly sha256: string
  readonly lease: Lease
}

/**
 * Returns a tree with these entries, and the store to read it from. Each entry must have its `holders`, and the same
 * `key` must mean the same entries. Throws ProblemError `too_large` or `disk_low`, or like `entries`.
 */
export async function temporaryTree(
  store: TemporaryStore,
  key: string,
  entries: () => AsyncIterable<TreeEntry>,
): Promise<{ blobs: Pick<Blobs, 'open'>; tree: TreeRef }> {
  const sha256 = await manifestOf(store, key, entries)
  const open: Blobs['open'] = (blob, ...rest) =>
    store.open(blob, ...rest).catch(async (error: unknown) => {
      if (blob !== sha256 || !failedWith(error, 'not_found', 'node_unreachable')) throw error
      await manifestOf(store, key, entries)
      return store.open(blob, ...rest)
    })
  return { blobs: { open }, tree: { sha256, holders: [] } }
}

async function manifestOf(
  store: TemporaryStore,
  key: string,
  entries: () => AsyncIterable<TreeEntry>,
): Promise<string> {
  const known = manifests.get(store) ?? new Map<string, Promise<Manifest>>()
  manifests.set(store, known)
  const write = async () => {
    const lease = store.lease()
    setTimeout(() => lease[Symbol.dispose](), leaseMs).unref()
    const { sha256 } = await lease.put(Readable.from(linesOf(entries())))
    return { sha256, lease }
  }
  const reuse = async (one: Manifest) => ((await store.size(one.sha256)) === undefined ? write() : one)
  const manifest = known.get(key)?.then(reuse, write) ?? write()
  known.delete(key)
  known.set(key, manifest)
  for (const [oldest, stored] of known.entries().take(Math.max(0, known.size - maxManifests))) {
    known.delete(oldest)
    // The error of a failed manifest has gone to its reader.
    void Promise.allSettled([stored.then(discard)])
  }
  return (await manifest).sha256
}

function discard({ lease }: Manifest): void {
  lease.discard()
  lease[Symbol.dispose]()
}

async function* linesOf(entries: AsyncIterable<TreeEntry>): AsyncGenerator<Buffer> {
  let text = ''
  let bytes = 0
  for await (const entry of entries) {
    text += `${JSON.stringify(entry)}\n`
    if (text.length < 64 * 1024) continue
    if ((bytes += text.length) > limits.manifestBytes) throw tooLarge()
    yield Buffer.from(text)
    text = ''
  }
  yield Buffer.from(text)
}

const tooLarge = () =>
  new ProblemError(
    'too_large',
    `The tasks have too many files together: their list exceeds ${formatBytes(limits.manifestBytes)}.`,
    { hint: 'Name one task, as in EXPERIMENT/worker-0/PATH.' },
  )
