import { createHash } from 'node:crypto'
import { createReadStream, createWriteStream } from 'node:fs'
import { open, readdir } from 'node:fs/promises'
import path from 'node:path'
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import yauzl from 'yauzl'
import { limits } from '../../../contract/api/limits.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { type ArchiveEntry, BadArchive, EntryWriter, unpack } from '../../node/host/unpack.ts'
import { contentName, type InputOf, type OutputOf, workPath } from '../protocol.ts'
import { counted, openSource } from './files.ts'

const most = { files: limits.fetchFiles, bytes: limits.fetchBytes }
/** The agent watches the free disk space. */
const space = { check: () => undefined }

/** The first bytes of files that are often mistaken for a supported archive. */
const otherFormats = [
  [/^\xfd7zXZ/, 'xz compression is not supported'],
  [/^BZh\d/, 'bzip2 compression is not supported'],
  [/^\s*<(!doctype|html)/i, 'the server sent a web page, such as a login page, instead of an archive'],
] as const

/** Downloads and extracts a tar (plain, gzip or zstd) or zip file. Throws ProblemError. */
export async function extract(
  { source, sha256: expected }: InputOf<'extract'>,
  onBytes: (total: number) => void,
): Promise<OutputOf<'extract'>> {
  const file = path.join(workPath, 'archive')
  const content = path.join(workPath, contentName)
  const { reader, key } = await openSource(source)
  const hash = createHash('sha256')
  await pipeline(
    (await reader.read(key)).body,
    counted(source.url, limits.fetchBytes, onBytes, (chunk) => hash.update(chunk)),
    createWriteStream(file),
  )
  const sha256 = hash.digest('hex')
  if (sha256 !== (expected ?? sha256))
    throw new ProblemError('source_failed', `The SHA-256 of ${source.url} is ${sha256}, not ${expected}.`, {
      hint: 'The archive has changed. If you trust it, update `sha256`.',
    })
  const head = await headOf(file)
  try {
    await (head.startsWith('PK\x03\x04')
      ? unzip(file, content)
      : unpack(createReadStream(file), content, space, most))
  } catch (error) {
    const cause = otherFormats.find(([start]) => start.test(head))?.[1] ?? (error as Error).message
    throw new ProblemError('source_failed', `Failed to extract ${source.url}: ${cause}.`, {
      hint: 'Use a tar, tar.gz, tar.zst or zip file whose paths and links stay inside it. For a git repository, use --git or `sync_mode: git`.',
    })
  }
  const [only, ...others] = (await readdir(content, { withFileTypes: true })).filter(
    ({ name }) => name !== '__MACOSX',
  )
  return { sha256, ...(only?.isDirectory() && !others.length && { directory: only.name }) }
}

async function headOf(file: string): Promise<string> {
  await using handle = await open(file)
  return (await handle.read(Buffer.alloc(64))).buffer.toString('latin1')
}

async function unzip(file: string, directory: string): Promise<void> {
  const zip = await yauzl.openPromise(file)
  const writer = new EntryWriter(directory, most, space)
  for await (const entry of zip.eachEntry()) {
    if (entry.isEncrypted()) throw new BadArchive('encrypted zip files are not supported')
    const mode = entry.externalFileAttributes >>> 16
    const isLink = (mode & 0o170000) === 0o120000 && entry.uncompressedSize < 4096
    const content: Readable = await zip.openReadStreamPromise(entry)
    const header: ArchiveEntry = {
      path: entry.fileName,
      size: entry.uncompressedSize,
      mode,
      mtime: entry.getLastModDate(),
      type: isLink ? 'SymbolicLink' : entry.fileName.endsWith('/') ? 'Directory' : 'File',
      linkpath: isLink ? await text(content) : undefined,
    }
    await writer.write(header, content)
  }
}
