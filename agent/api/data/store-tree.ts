import { constants } from 'node:fs'
import { open } from 'node:fs/promises'
import { Readable } from 'node:stream'
import {
  type Actor,
  formatBytes,
  limits,
  ProblemError,
  type Tree,
  type TreeEntry,
} from '../../../contract/index.ts'
import { Packer, smallestBlob, smallestWholeFile } from '../../../contract/trees/packer.ts'
import { comparePaths, decodeName } from '../../../contract/trees/path.ts'
import { checkTreeSize, manifestLines } from '../../../contract/trees/upload.ts'
import { checkStorage } from '../../state/storage/storage.ts'
import { StreamDigest } from '../../store/blobs/stream-digest.ts'
import { listTree } from '../../store/trees/walk.ts'
import { createBlobs, maxTreeBytes } from '../blobs.ts'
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
  checkTreeSize(entries.length, total, maxTreeBytes(deps, actor))
  if (actor.kind === 'user') checkStorage(deps.cluster.state(), actor.name, total)
  const source = {
    read: (file: TreeEntry, size: number) => inPieces(read({ ...file }), size),
    createHash,
  }
  const wholeFrom = smallestWholeFile(total)
  for (const file of files.filter(({ bytes }) => bytes >= wholeFrom)) {
    const body = Readable.from(read({ ...file }), { objectMode: false })
    const { sha256, bytes } = await uploads
      .create(actor, body, { bytes: file.bytes })
      .finally(() => body.destroy())
    Object.assign(file, { sha256, bytes, parts: undefined })
  }
  for await (const { pieces, ...blob } of new Packer(
    source,
    new Map(),
    smallestBlob(total),
    () => undefined,
  ).blobsOf(files.filter(({ bytes }) => bytes < wholeFrom)))
    if ((await uploads.missing(actor, [blob.sha256])).length)
      await uploads.create(actor, Readable.from(pieces, { objectMode: false }), blob)
  return uploads.createTree(actor, Readable.from(manifestLines(sorted), { objectMode: false }))
}

/** The packer holds the pieces in memory anyway, so they can wait for a worker thread. */
function createHash() {
  const pieces: Uint8Array[] = []
  async function digest() {
    using hash = new StreamDigest()
    for (const piece of pieces) await hash.update(piece)
    return await hash.digest()
  }
  return { update: (piece: Uint8Array) => pieces.push(piece), digest }
}

/** Stores a directory that no process can change any more. `mtime_us` replaces the times of its files. */
export async function storeDirectory(
  deps: ServiceDeps,
  actor: Actor,
  root: string,
  { signal, mtime_us }: { signal: AbortSignal; mtime_us?: number },
): Promise<Tree> {
  const entries: TreeEntry[] = []
  let bytes = 0
  let nameBytes = 0
  for await (const entry of listTree(root, { signal, skipSpecial: true })) {
    const mode = entry.type === 'file' && !(entry.mode & 0o100) ? 0o644 : 0o755
    entries.push({ ...entry, mode, mtime_us: mtime_us ?? entry.mtime_us })
    // A hard link takes no space in an archive or on the disk, but each one is read.
    bytes += entry.bytes
    nameBytes += entry.path.length + (entry.target?.length ?? 0)
    if (entries.length > limits.fetchFiles) throw tooLarge(`more than ${limits.fetchFiles} files`)
    if (bytes > limits.fetchBytes) throw tooLarge(`more than ${formatBytes(limits.fetchBytes)}`)
    if (nameBytes > limits.fetchNameBytes)
      throw tooLarge(`more than ${formatBytes(limits.fetchNameBytes)} of paths`)
    if (Buffer.byteLength(entry.path) > limits.fetchPathBytes)
      throw tooLarge(`a path of more than ${limits.fetchPathBytes} bytes`, 'Shorten the path.')
  }
  return storeTree(deps, actor, entries, async function* ({ path }) {
    const file = await open(
      Buffer.concat([Buffer.from(`${root}/`), decodeName(path)]),
      constants.O_RDONLY | constants.O_NOFOLLOW,
    )
    yield* file.createReadStream({ signal, highWaterMark: 2 ** 20 })
  })
}

const tooLarge = (what: string, hint = 'Mount large data in a task as a dataset.') =>
  new ProblemError('too_large', `The download has ${what}.`, { hint })

async function* inPieces(
  chunks: AsyncIterable<Uint8Array>,
  size: number,
): AsyncGenerator<Uint8Array<ArrayBuffer>> {
  let pending = [] as Uint8Array[]
  let bytes = 0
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
