import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { parentOf } from '../../../contract/trees/path.ts'
import { tarEnd, tarHeader, tarPadding } from '../../../contract/trees/tar-writer.ts'
import type { Range } from '../blobs/local-blobs.ts'
import { Cursor } from './manifest.ts'
import type { TreeView } from './view.ts'

const types = { file: 'File', directory: 'Directory', symlink: 'SymbolicLink', deleted: 'File' } as const

function headersOf({ type, mode, bytes, mtime_us, target }: TreeEntry, name: string): Buffer {
  const path = type === 'directory' ? `${name}/` : name
  const mtime = new Date(Math.max(0, Math.floor(mtime_us / 1e6)) * 1000)
  return tarHeader({ path, linkpath: target, type: types[type], mode, size: bytes, mtime })
}

async function* piecesOf(view: TreeView, path: string): AsyncGenerator<Buffer | TreeEntry> {
  const start = parentOf(path) ? parentOf(path).length + 1 : 0
  const top = path ? await view.find(path) : undefined
  if (top?.type === 'directory') yield headersOf(top, path.slice(start))
  for await (const { entry } of view.list(path)) {
    yield headersOf(entry, entry.path.slice(start))
    if (entry.bytes) yield* [entry, tarPadding(entry.bytes)]
  }
  yield tarEnd
}

const sizeOf = (piece: Buffer | TreeEntry) => (Buffer.isBuffer(piece) ? piece.length : piece.bytes)

/** Returns the size in bytes of what `tarOf` yields. */
export async function tarSize(view: TreeView, path: string): Promise<number> {
  let bytes = 0
  for await (const piece of piecesOf(view, path)) bytes += sizeOf(piece)
  return bytes
}

/** Yields a directory of a tree as a tar file, or an inclusive range of it. The bytes are always the same. */
export async function* tarOf(
  view: TreeView,
  path: string,
  range: Range = { start: 0, end: Infinity },
): AsyncGenerator<Buffer> {
  let at = 0
  for await (const piece of piecesOf(view, path)) {
    const [start, end] = [Math.max(0, range.start - at), Math.min(sizeOf(piece) - 1, range.end - at)]
    if (start <= end)
      yield* Buffer.isBuffer(piece)
        ? [piece.subarray(start, end + 1)]
        : view.content.read(piece, { start, end })
    at += sizeOf(piece)
    if (at > range.end) return
  }
}

/** Yields a tar file with the entries of `view` that `other` lacks, or has with a different content. */
export async function* tarOfChanges(view: TreeView, other: TreeView | null): AsyncGenerator<Buffer> {
  const known = await Cursor.open(other ? entriesOf(other) : undefined)
  try {
    for await (const entry of entriesOf(view)) {
      while (known.isBefore(entry.path)) await known.take(known.head?.path ?? '')
      const { type, sha256, target } = (await known.take(entry.path)) ?? {}
      if (type === entry.type && sha256 === entry.sha256 && target === entry.target) continue
      yield headersOf(entry, entry.path)
      if (entry.bytes) yield* view.content.read(entry)
      yield tarPadding(entry.bytes)
    }
    yield tarEnd
  } finally {
    await known.close()
  }
}

async function* entriesOf(view: TreeView): AsyncGenerator<TreeEntry> {
  for await (const { entry } of view.list('')) yield entry
}
