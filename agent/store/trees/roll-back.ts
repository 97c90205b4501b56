import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { parentOf } from '../../../contract/trees/path.ts'
import type { StoredTree } from '../../state/state.ts'
import { blobsOfTree, Cursor, readManifest } from './manifest.ts'
import type { SaveOptions } from './save.ts'
import { storedBytes } from './stored-tree.ts'
import { TreeWriter } from './writer.ts'

export interface RollBackOptions extends Pick<SaveOptions, 'blobs' | 'scratch'> {
  /** The new directory, at most one level below the root. */
  readonly aside: string
  /** The text of its README.txt. */
  readonly readme: string
  /** Whether the disk has further files, which could not be saved. */
  readonly isIncomplete?: boolean
}

/**
 * Returns the last sync, with the files of `found` that differ from it in `ASIDE/files`. The tree is stored on this node
 * only. Returns undefined if both have the same files. Throws like `Blobs.open`.
 */
export async function rollBack(
  found: StoredTree,
  synced: StoredTree | undefined,
  { blobs, scratch, aside, readme, isIncomplete = false }: RollBackOptions,
): Promise<StoredTree | undefined> {
  const writer = await TreeWriter.open(blobs, scratch)
  await using cleanUp = new AsyncDisposableStack()
  cleanUp.defer(() => writer.close())
  const open = async () =>
    cleanUp.adopt(await Cursor.open(synced && readManifest(blobs, synced)), (cursor) => cursor.close())
  const copied = await open()
  const compared = await open()
  const copyUntil = async (path?: string) => {
    while (copied.isBefore(path)) await writer.add(await next(copied))
  }
  const directory = (path: string): TreeEntry => ({
    path,
    type: 'directory',
    mode: 0o777,
    mtime_us: Date.now() * 1000,
    bytes: 0,
  })
  for (const path of [parentOf(aside), aside].filter(Boolean)) {
    await copyUntil(path)
    // An interrupted recovery has already published its result.
    if (copied.head?.path === aside) return synced
    await writer.add((await copied.take(path)) ?? directory(path))
  }
  const text = Buffer.from(`${readme}\n`)
  await writer.add(
    { ...directory(`${aside}/README.txt`), type: 'file', mode: 0o644, bytes: text.length },
    text,
  )
  writer.imply(directory(`${aside}/files`))
  let differs = isIncomplete || found.files !== (synced?.files ?? 0)
  for await (const entry of readManifest(blobs, found)) {
    while (compared.isBefore(entry.path)) await next(compared)
    const before = await compared.take(entry.path)
    const moved = { ...entry, path: `${aside}/files/${entry.path}` }
    if (entry.type === 'directory') writer.imply(moved)
    else if (
      before?.type !== entry.type ||
      before.sha256 !== entry.sha256 ||
      before.target !== entry.target
    ) {
      differs = true
      if (entry.type !== 'deleted') await writer.add(moved)
    }
  }
  if (!differs) return undefined
  await copyUntil()
  if (synced) await fetchBlobs(blobs, synced)
  const tree = { sha256: await writer.finish(), files: writer.files, bytes: writer.bytes, holders: [] }
  return { ...tree, as_of: (synced ?? found).as_of, stored: await storedBytes(blobs, tree) }
}

const next = async (cursor: Cursor) => (await cursor.take(cursor.head?.path ?? '')) as TreeEntry

/** A node must have every blob of its own tree. */
async function fetchBlobs(blobs: SaveOptions['blobs'], tree: StoredTree): Promise<void> {
  for await (const [sha256] of blobsOfTree(blobs, tree)) {
    blobs.retain?.(sha256)
    if ((await blobs.size(sha256)) !== undefined) continue
    const { body } = await blobs.open(sha256, tree.holders)
    await blobs.put(body, { sha256 }).finally(() => body.destroy())
  }
}
