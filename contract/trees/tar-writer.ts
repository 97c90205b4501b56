// Writes tar archives from memory or piece by piece. The `tar` package packs only files on disk with UTF-8 names.
// The bytes must not change: resumed downloads of trees and the digest of the idle image depend on them. Needs Node.
import { Header, type HeaderData } from 'tar'
import { decodeName } from './path.ts'

/** `path` and `linkpath` are in the text form of `encodeName`. The owner is root by default. */
export type TarFields = Pick<HeaderData, 'linkpath' | 'size' | 'mtime' | 'uid' | 'gid'> &
  Required<Pick<HeaderData, 'path' | 'type' | 'mode'>>

export const tarBlockBytes = 512

/** Two empty blocks end an archive. */
export const tarEnd = Buffer.alloc(2 * tarBlockBytes)

/** Returns the zero bytes that follow `size` bytes of content. */
export const tarPadding = (size: number): Buffer =>
  Buffer.alloc((tarBlockBytes - (size % tarBlockBytes)) % tarBlockBytes)

/** Returns the blocks that precede an entry's content. */
export function tarHeader(fields: TarFields): Buffer {
  const [path, longPath] = splitName(fields.path, 'NextFileHasLongPath')
  const [linkpath, longLink] = splitName(fields.linkpath ?? '', 'NextFileHasLongLinkpath')
  return Buffer.concat([...longLink, ...longPath, headerBlock({ ...fields, path, linkpath })])
}

const shortName = /^[ -$&-~]{0,99}$/

/** Returns the length of `tarHeader`, usually without building it. */
export const tarHeaderBytes = (fields: TarFields): number =>
  shortName.test(fields.path) && !fields.linkpath ? tarBlockBytes : tarHeader(fields).length

/** Returns a complete archive of entries that fit in memory. */
export function tarArchive(entries: readonly (TarFields & { readonly content?: Buffer })[]): Buffer {
  const blocks = entries.flatMap(({ content = Buffer.alloc(0), ...fields }) => [
    tarHeader({ ...fields, size: content.length }),
    content,
    tarPadding(content.length),
  ])
  return Buffer.concat([...blocks, tarEnd])
}

function headerBlock(fields: TarFields): Buffer {
  const block = Buffer.alloc(tarBlockBytes)
  new Header({ uid: 0, gid: 0, size: 0, ...fields }).encode(block)
  return block
}

/** Long and binary names go into a GNU tar extension record, which takes any bytes. */
function splitName(text: string, type: TarFields['type']): [short: string, record: Buffer[]] {
  if (shortName.test(text)) return [text, []]
  const name = Buffer.concat([decodeName(text), Buffer.alloc(1)])
  const record = headerBlock({
    path: '././@LongLink',
    type,
    size: name.length,
    mode: 0o644,
    mtime: new Date(0),
  })
  return [text.replace(/[^ -~]/g, '_').slice(0, 99), [record, name, tarPadding(name.length)]]
}
