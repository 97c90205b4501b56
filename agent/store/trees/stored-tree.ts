import type { Part } from '../../../contract/trees/entry.ts'
import { isBelow } from '../../../contract/trees/path.ts'
import type { StoredTree } from '../../state/state.ts'
import type { Lease } from '../store.ts'
import { blobsOfTree, readManifest } from './manifest.ts'
import { TreeWriter } from './writer.ts'

type Store = Pick<Lease, 'put' | 'open' | 'size'>
type BlobSize = readonly [sha256: string, bytes: number]

export interface LocalTree {
  /** The tree, stored on this node only. Its `holders` are empty. */
  readonly tree: StoredTree
  /** The tree's blobs, including its manifest. */
  readonly blobs: readonly BlobSize[]
}

/** Stores the manifest of a writer that has all its entries. `as_of` is in RFC 3339. */
export async function finishTree(writer: TreeWriter, blobs: Store, as_of: string): Promise<LocalTree> {
  const { files, bytes } = writer
  const sha256 = await writer.finish()
  const sizes = await blobSizes(blobs, sha256, writer.parts.values())
  return { blobs: sizes, tree: { sha256, files, bytes, as_of, holders: [], stored: totalOf(sizes) } }
}

/** Returns a tree without the deleted files that it has retained. */
export async function withoutRetained(
  tree: StoredTree,
  blobs: Store,
  scratch: string,
  signal: AbortSignal,
): Promise<LocalTree> {
  const writer = await TreeWriter.open(blobs, scratch)
  try {
    let dropped = '/'
    for await (const entry of readManifest(blobs, tree)) {
      signal.throwIfAborted()
      if (isBelow(entry.path, dropped)) continue
      if (entry.missing_since === undefined) await writer.add(entry)
      else if (entry.type === 'deleted') await writer.add({ ...entry, missing_since: undefined })
      else dropped = entry.path
    }
    return await finishTree(writer, blobs, tree.as_of)
  } finally {
    await writer.close()
  }
}

/** Returns the bytes of a tree's blobs. A pack counts in full, also if the tree uses only a part of it. */
export async function storedBytes(
  blobs: Store,
  tree: Pick<StoredTree, 'sha256' | 'holders'>,
): Promise<number> {
  return totalOf(await blobSizes(blobs, tree.sha256, blobsOfTree(blobs, tree)))
}

const totalOf = (sizes: readonly BlobSize[]) => sizes.reduce((sum, [, bytes]) => sum + bytes, 0)

async function blobSizes(
  blobs: Store,
  manifest: string,
  parts: Iterable<Part> | AsyncIterable<Part>,
): Promise<BlobSize[]> {
  const sizes: BlobSize[] = [[manifest, (await blobs.size(manifest)) ?? 0]]
  for await (const [blob, , length] of parts) sizes.push([blob, (await blobs.size(blob)) ?? length])
  return sizes
}
