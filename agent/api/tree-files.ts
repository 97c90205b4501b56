import { hash } from 'node:crypto'
import type { Readable } from 'node:stream'
import { z } from 'zod'
import { limits, ProblemError, Sha256, type TreeEntry } from '../../contract/index.ts'
import { nameOf } from '../../contract/trees/path.ts'
import type { Range } from '../store/blobs/local-blobs.ts'
import { streamOf } from '../store/peer-io.ts'
import { tarOf, tarSize } from '../store/trees/archive.ts'
import type { Position } from '../store/trees/reader.ts'
import type { TreeView } from '../store/trees/view.ts'
import { type PageQuery, readToken, writeToken } from './paging.ts'

/** A download. The HTTP layer adds ranges and caching. */
export interface Download {
  readonly name: string
  readonly bytes: number
  /** The SHA-256 of the content, unless `lacksDigest` is set. */
  readonly etag: string
  readonly lacksDigest?: true
  open(range?: Range): Promise<Readable>
}

/** An entry as the API shows it. Where its content is stored stays private. */
export type ShownEntry = Omit<TreeEntry, 'type' | 'parts' | 'missing_since' | 'outdated' | 'written_us'> & {
  type: 'file' | 'directory' | 'symlink'
}

export interface TreeQuery {
  readonly path?: string | undefined
  readonly list?: 'files' | 'all' | 'children'
}

/** Returns up to `most` entries of a tree, and the position of the next one if there are more. */
export async function pageOfTree(
  view: TreeView,
  { path = '', list = 'files' }: TreeQuery,
  most: number,
  from?: Position,
): Promise<{ entries: ShownEntry[]; next?: Position }> {
  const entries: ShownEntry[] = []
  let size = 0
  for await (const { entry, position } of view.list(path, { childrenOnly: list === 'children', from })) {
    const { type, parts: _, missing_since: __, outdated: ___, written_us: ____, ...shown } = entry
    if (type === 'deleted' || (list === 'files' && type !== 'file')) continue
    if (entries.length >= most || size > limits.pageBytes) return { entries, next: position }
    entries.push({ ...shown, type })
    size += shown.path.length + (shown.target?.length ?? 0)
  }
  return { entries }
}

/** Where the next page begins. */
const Cursor = z.strictObject({ tree: Sha256, position: z.tuple([z.int().min(0), z.int().min(0)]) })

/** Returns a page of the files of one tree. Throws ProblemError `conflict` if the token belongs to another tree. */
export async function listTree(view: TreeView | null, query: PageQuery & TreeQuery) {
  const from = readToken(Cursor, query.page_token)
  if (from && from.tree !== view?.tree.sha256)
    throw new ProblemError('conflict', 'A newer version has replaced these files.', {
      hint: 'List the files again from the first page.',
    })
  const { entries, next } = view
    ? await pageOfTree(view, query, query.page_size, from?.position)
    : { entries: [] }
  return {
    items: entries,
    next_page_token: next ? writeToken({ tree: view?.tree.sha256, position: next }) : null,
  }
}

/** Starts to read before the response begins, so that an unreachable replica gives an error status. */
export async function started(chunks: AsyncGenerator<Buffer>): Promise<Readable> {
  const first = await chunks.next()
  return streamOf(async function* () {
    if (!first.done) yield first.value
    yield* chunks
  }).once('close', () => void chunks.return(undefined))
}

export const fileDownload = (view: TreeView, entry: TreeEntry): Download => ({
  name: nameOf(entry.path),
  bytes: entry.bytes,
  etag: entry.sha256 ?? '',
  open: (range) => started(view.content.read(entry, range)),
})

/** Returns a directory ("" is the whole tree) as the tar file `NAME.tar`. */
export const archiveDownload = async (view: TreeView, path: string, name: string): Promise<Download> => ({
  name: `${name}.tar`,
  bytes: await tarSize(view, path),
  // The first part changes with the archive's format, so that a download is never resumed in another one.
  etag: hash('sha256', `2/${view.tree.sha256}/${path}`),
  lacksDigest: true,
  open: (range) => started(tarOf(view, path, range)),
})
