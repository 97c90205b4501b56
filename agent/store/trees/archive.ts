import { Header, type HeaderData } from 'tar'
import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { decodeName, parentOf } from '../../../contract/trees/path.ts'
import type { Range } from '../blobs/local-blobs.ts'
import type { TreeView } from './view.ts'

const blockBytes = 512
const padding = (bytes: number) => Buffer.alloc((blockBytes - (bytes % blockBytes)) % blockBytes)
const types = { file: 'File', directory: 'Directory', symlink: 'SymbolicLink', deleted: 'File' } as const

function header(data: HeaderData): Buffer {
  const block = Buffer.alloc(blockBytes)
  new Header({ uid: 0, gid: 0, ...data }).encode(block)
  return block
}

/** Long and binary names go into a GNU tar extension record, which takes any bytes. */
function withName(
  text: string,
  type: 'NextFileHasLongPath' | 'NextFileHasLongLinkpath',
): [short: string, record: Buffer[]] {
  if (/^[ -$&-~]{0,99}$/.test(text)) return [text, []]
  const name = Buffer.concat([decodeName(text), Buffer.alloc(1)])
  const record = header({ path: '././@LongLink', type, size: name.length, mode: 0o644, mtime: new Date(0) })
  return [text.replace(/[^ -~]/g, '_').slice(0, 99), [record, name, padding(name.length)]]
}

function headersOf({ type, mode, bytes, mtime_us, target = '' }: TreeEntry, name: string): Buffer {
  const [path, longPath] = withName(type === 'directory' ? `${name}/` : name, 'NextFileHasLongPath')
  const [linkpath, longLink] = withName(target, 'NextFileHasLongLinkpath')
  const mtime = new Date(Math.max(0, Math.floor(mtime_us / 1e6)) * 1000)
  return Buffer.concat([
    ...longLink,
    ...longPath,
    header({ path, linkpath, type: types[type], mode, size: bytes, mtime }),
  ])
}

async function* piecesOf(view: TreeView, path: string): AsyncGenerator<Buffer | TreeEntry> {
  const start = parentOf(path) ? parentOf(path).length + 1 : 0
  const top = path ? await view.find(path) : undefined
  if (top?.type === 'directory') yield headersOf(top, path.slice(start))
  for await (const { entry } of view.list(path)) {
    yield headersOf(entry, entry.path.slice(start))
    if (entry.bytes) yield* [entry, padding(entry.bytes)]
  }
  yield Buffer.alloc(2 * blockBytes)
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
