// A tree that is computed from stored ones, such as the union of a job's outputs, is read like any other. Its manifest
// is a blob of this node that no row names, so it is computed again if it is gone.
import { hash } from 'node:crypto'
import { Readable } from 'node:stream'
import { failedWith, formatBytes, limits, ProblemError, type TreeEntry } from '../../../contract/index.ts'
import type { Blobs } from '../store.ts'
import type { TreeRef } from './manifest.ts'

export type TemporaryStore = Pick<Blobs, 'open' | 'put' | 'size' | 'sweep'>

/** The manifests count against no quota, so only this many stay on the disk. */
const maxManifests = 16
/** Every tree without entries has this manifest. */
const emptyDigest = hash('sha256', '')
/** The digests of each store's manifests by their keys, the most recently used last. */
const manifests = new WeakMap<TemporaryStore, Map<string, Promise<string>>>()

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
  const known = manifests.get(store) ?? new Map<string, Promise<string>>()
  manifests.set(store, known)
  const write = async () => (await store.put(Readable.from(linesOf(entries())))).sha256
  const reuse = async (sha256: string) => ((await store.size(sha256)) === undefined ? write() : sha256)
  const manifest = known.get(key)?.then(reuse, write) ?? write()
  known.delete(key)
  known.set(key, manifest)
  for (const [oldest, stored] of known.entries().take(Math.max(0, known.size - maxManifests))) {
    known.delete(oldest)
    // The error of a failed manifest has gone to its reader.
    void Promise.allSettled([
      stored.then((sha256) => sha256 !== emptyDigest && store.sweep(sha256, Infinity)),
    ])
  }
  return manifest
}

async function* linesOf(entries: AsyncIterable<TreeEntry>): AsyncGenerator<Buffer> {
  let text = ''
  let bytes = 0
  for await (const entry of entries) {
    // The space keeps the digest apart from those of saved manifests, which must never be swept from here.
    text += `${JSON.stringify(entry)} \n`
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
