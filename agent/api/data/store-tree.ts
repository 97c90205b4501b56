import { createHash } from 'node:crypto'
import { constants } from 'node:fs'
import { open } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { type Actor, limits, ProblemError, type Tree, type TreeEntry } from '../../../contract/index.ts'
import { Packer, smallestBlob } from '../../../contract/trees/packer.ts'
import { comparePaths, decodeName } from '../../../contract/trees/path.ts'
import { checkTreeSize, manifestLines } from '../../../contract/trees/upload.ts'
import { checkStorage } from '../../state/rules/storage.ts'
import { listTree } from '../../store/trees/walk.ts'
import { createBlobs } from '../blobs.ts'
import type { ServiceDeps } from '../context.ts'

/** Stores files as an upload of the actor, with the same limits and quota. Throws ProblemError. */
export async function storeTree(
  deps: ServiceDeps,
  actor: Actor,
  entries: readonly TreeEntry[],
  read: (file: TreeEntry) => AsyncIterable<Uint8Array>,
): Promise<Tree> {
  const uploads = createBlobs(deps)
  const sorted = entries.toSorted((a, b) => comparePaths(a.path, b.path))
  const files = sorted.filter(({ type }) => type === 'file')
  const total = files.reduce((sum, { bytes }) => sum + bytes, 0)
  checkTreeSize(entries.length, total)
  if (actor.kind === 'user') checkStorage(deps.cluster.state(), actor.name, total)
  const source = {
    read: (file: TreeEntry, size: number) => inPieces(read({ ...file }), size),
    createHash: () => createHash('sha256'),
  }
  for await (const { pieces, ...blob } of new Packer(
    source,
    new Map(),
    smallestBlob(total),
    () => undefined,
  ).blobsOf(files))
    if ((await uploads.missing(actor, [blob.sha256])).length)
      await uploads.create(actor, Readable.from(pieces, { objectMode: false }), blob)
  return uploads.createTree(actor, Readable.from(manifestLines(sorted), { objectMode: false }))
}

/** Stores a directory that no process can change any more. `mtime_us` replaces the times of its files. */
export async function storeDirectory(
  deps: ServiceDeps,
  actor: Actor,
  root: string,
  { signal, mtime_us }: { signal: AbortSignal; mtime_us?: number },
): Promise<Tree> {
  const entries: TreeEntry[] = []
  for await (const entry of listTree(root, { signal, skipSpecial: true })) {
    const mode = entry.type === 'file' && !(entry.mode & 0o100) ? 0o644 : 0o755
    if (entries.push({ ...entry, mode, mtime_us: mtime_us ?? entry.mtime_us }) > limits.fetchFiles)
      throw new ProblemError('too_large', `The download has more than ${limits.fetchFiles} files.`, {
        hint: 'Mount large data in a task as a dataset.',
      })
  }
  return storeTree(deps, actor, entries, async function* ({ path }) {
    const file = await open(
      Buffer.concat([Buffer.from(`${root}/`), decodeName(path)]),
      constants.O_RDONLY | constants.O_NOFOLLOW,
    )
    yield* file.createReadStream({ signal, highWaterMark: 2 ** 20 })
  })
}

async function* inPieces(
  chunks: AsyncIterable<Uint8Array>,
  size: number,
): AsyncGenerator<Uint8Array<ArrayBuffer>> {
  let [pending, bytes] = [[] as Uint8Array[], 0]
  for await (const chunk of chunks) {
    pending.push(chunk)
    for (bytes += chunk.length; bytes >= size; bytes -= size) {
      const all = Buffer.concat(pending)
      yield all.subarray(0, size)
      pending = [all.subarray(size)]
    }
  }
  if (bytes) yield Buffer.concat(pending)
}
