import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { parentOf } from '../../../contract/trees/path.ts'
import {
  tarEnd,
  type TarFields,
  tarHeader,
  tarHeaderBytes,
  tarPadding,
} from '../../../contract/trees/tar-writer.ts'
import type { Range } from '../blobs/local-blobs.ts'
import { Cursor } from './manifest.ts'
import type { TreeView } from './view.ts'

const types = { file: 'File', directory: 'Directory', symlink: 'SymbolicLink', deleted: 'File' } as const

function fieldsOf({ type, mode, bytes, mtime_us, target }: TreeEntry, name: string): TarFields {
  const path = type === 'directory' ? `${name}/` : name
  const mtime = new Date(Math.max(0, Math.floor(mtime_us / 1e6)) * 1000)
  return { path, linkpath: target, type: types[type], mode, size: bytes, mtime }
}

/** A header is built only when it is sent, because sizes and ranges pass over millions of them. */
type Piece = Buffer | TreeEntry | { readonly header: TarFields }

async function* piecesOf(view: TreeView, path: string): AsyncGenerator<Piece[]> {
  const start = parentOf(path) ? parentOf(path).length + 1 : 0
  const top = path ? await view.find(path) : undefined
  if (top?.type === 'directory') yield [{ header: fieldsOf(top, path.slice(start)) }]
  for await (const { entry } of view.list(path)) {
    yield [{ header: fieldsOf(entry, entry.path.slice(start)) }, entry, tarPadding(entry.bytes)]
  }
  yield [tarEnd]
}

function sizeOf(piece: Piece): number {
  if (Buffer.isBuffer(piece)) return piece.length
  return 'header' in piece ? tarHeaderBytes(piece.header) : piece.bytes
}

/** Returns the size in bytes of what `tarOf` yields. */
export async function tarSize(view: TreeView, path: string): Promise<number> {
  let bytes = 0
  for await (const pieces of piecesOf(view, path)) for (const piece of pieces) bytes += sizeOf(piece)
  return bytes
}

/** Yields a directory of a tree as a tar file, or an inclusive range of it. The bytes are always the same. */
export async function* tarOf(
  view: TreeView,
  path: string,
  range: Range = { start: 0, end: Infinity },
): AsyncGenerator<Buffer> {
  let at = 0
  for await (const pieces of piecesOf(view, path)) {
    for (const piece of pieces) {
      const size = sizeOf(piece)
      const start = Math.max(0, range.start - at)
      const end = Math.min(size - 1, range.end - at)
      at += size
      if (start > end) continue
      if (Buffer.isBuffer(piece)) yield piece.subarray(start, end + 1)
      else if ('header' in piece) yield tarHeader(piece.header).subarray(start, end + 1)
      else yield* view.content.read(piece, { start, end })
    }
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
      yield tarHeader(fieldsOf(entry, entry.path))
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
