// A mirror file is a tar file: mirror.json with the checksums of all other entries, then packages/ with the tree of one
// import. A pack also has environment.yaml, and perhaps image.tar. Old packs have no mirror.json.
import { createWriteStream } from 'node:fs'
import { type FileHandle, open, realpath, rename, rm } from 'node:fs/promises'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { Header, Pax } from 'tar'
import { z } from 'zod'
import { limits } from '../../contract/api/limits.ts'
import { isInside } from '../../contract/grammar/text.ts'
import { MirrorImportInput } from '../../contract/mirror/mirror.ts'
import { encodeName } from '../../contract/trees/path.ts'
import { tarArchive, tarBlockBytes, tarEnd, tarHeader, tarPadding } from '../../contract/trees/tar-writer.ts'
import { UsageError } from '../failure.ts'
import { ProgressLine } from '../output/progress.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { digestOf, readStored, type StoredFile } from './download-cache.ts'

export interface MirrorContent {
  readonly requested: string[]
  /** The files by their path in the archive. */
  readonly files: ReadonlyMap<string, StoredFile>
}

export const treePrefix = 'packages/'
export const definitionPath = 'environment.yaml'
export const imagePath = 'image.tar'
const manifestPath = 'mirror.json'
const mostManifestBytes = 64 * 1024 ** 2

const Manifest = z.object({
  format: z.literal(1),
  requested: MirrorImportInput.shape.requested,
  sha256: z.record(z.string(), z.string()),
})

export const inTree = (files: ReadonlyMap<string, StoredFile>): Map<string, StoredFile> =>
  new Map([...files].map(([at, file]) => [treePrefix + at, file]))

export const modeOf = (at: string): number => (at === `${treePrefix}bin/micromamba` ? 0o755 : 0o644)

const bytesOf = (files: Iterable<{ bytes: number }>) => [...files].reduce((sum, { bytes }) => sum + bytes, 0)

/** Writes the file under another name first, so that an interrupted command leaves no incomplete one. */
export async function writeMirrorFile(
  terminal: Terminal,
  file: string,
  { requested, files }: MirrorContent,
): Promise<void> {
  const sha256 = Object.fromEntries([...files].map(([at, stored]) => [at, stored.sha256]))
  const manifest = Buffer.from(JSON.stringify({ format: 1, requested, sha256 }))
  const progress = new ProgressLine(terminal, 'Writing')
  const total = bytesOf(files.values())
  const mtime = new Date()
  let done = 0
  async function* blocks() {
    yield tarArchive([{ path: manifestPath, type: 'File', mode: 0o644, mtime, content: manifest }]).subarray(
      0,
      -tarEnd.length,
    )
    for (const [path, stored] of files) {
      yield tarHeader({ path, type: 'File', mode: modeOf(path), mtime, size: stored.bytes })
      for await (const chunk of readStored(stored)) {
        progress.update((done += chunk.length), total)
        yield chunk
      }
      yield tarPadding(stored.bytes)
    }
    yield tarEnd
  }
  const part = `${file}.${crypto.randomUUID().slice(0, 8)}.part`
  try {
    // The user may unplug the disk as soon as the command ends.
    await pipeline(blocks, createWriteStream(part, { flush: true }))
    await rename(part, file)
  } finally {
    progress.clear()
    await rm(part, { force: true })
  }
}

/** Verifies a whole file, and returns where its entries are. Nothing is extracted. Throws UsageError. */
export async function readMirrorFile(terminal: Terminal, given: string): Promise<MirrorContent> {
  const progress = new ProgressLine(terminal, 'Verifying')
  try {
    // The upload does not follow symlinks.
    const location = await realpath(given)
    const handle = await open(location)
    const entries = await entriesOf(handle).finally(() => handle.close())
    const listed = entries.get(manifestPath)
    if (!listed && !entries.has(definitionPath)) throw new Error('it is not a mirror file or a pack')
    const manifest = listed && (await parseManifest({ location, ...listed }))
    entries.delete(manifestPath)
    const absent = Object.keys(manifest?.sha256 ?? {}).find((at) => !entries.has(at))
    if (absent) throw new Error(`${absent} is missing`)
    const files = new Map<string, StoredFile>()
    const total = bytesOf(entries.values())
    let done = 0
    async function* counted(content: AsyncIterable<Buffer>) {
      for await (const chunk of content) {
        progress.update((done += chunk.length), total)
        yield chunk
      }
    }
    for (const [at, entry] of entries) {
      const sha256 = await digestOf(counted(readStored({ location, ...entry })))
      if (manifest && manifest.sha256[at] !== sha256) throw new Error(`${at} is corrupt (wrong checksum)`)
      files.set(at, { location, ...entry, sha256 })
    }
    return { requested: manifest?.requested ?? [], files }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw new UsageError(
      plain(`Cannot import ${given}: ${code === 'ENOENT' ? 'no such file' : message}. Nothing was imported.`),
      'Copy the file again, or create it with `submarine mirror add --to FILE` or `submarine environment pack`.',
    )
  } finally {
    progress.clear()
  }
}

async function parseManifest(entry: Omit<StoredFile, 'sha256'>): Promise<z.output<typeof Manifest>> {
  try {
    return Manifest.parse(JSON.parse(entry.bytes > mostManifestBytes ? '' : await text(readStored(entry))))
  } catch {
    throw new Error(`${manifestPath} is corrupt, or from a newer version`)
  }
}

/** Walks the headers of a tar file. The `tar` package's parser does not tell where an entry's content is. */
async function entriesOf(handle: FileHandle): Promise<Map<string, { offset: number; bytes: number }>> {
  const entries = new Map<string, { offset: number; bytes: number }>()
  const read = async (at: number, length: number) => {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(length), 0, length, at)
    if (bytesRead < length) throw new Error('the file is truncated')
    return buffer
  }
  let extended: { path?: string | undefined; size?: number | undefined } = {}
  for (let at = 0; ;) {
    const header = new Header(await read(at, tarBlockBytes))
    if (header.nullBlock) return entries
    if (!header.cksumValid) throw new Error(at ? 'the file is corrupt' : 'it is not a mirror file or a pack')
    const offset = at + tarBlockBytes
    const bytes = extended.size ?? header.size ?? 0
    if (!Number.isSafeInteger(bytes) || bytes < 0) throw new Error('the file is corrupt')
    at = offset + bytes + tarPadding(bytes).length
    const isPax = header.type === 'ExtendedHeader'
    if ((isPax || header.type === 'NextFileHasLongPath') && bytes <= limits.treePath) {
      const content = String(await read(offset, bytes))
      extended = isPax ? Pax.parse(content) : { path: content.replace(/\0$/, '') }
      continue
    }
    const name = encodeName(String(extended.path ?? header.path))
    extended = {}
    if (header.type === 'Directory') continue
    if (header.type !== 'File' || !isInside(name) || entries.has(name))
      throw new Error(`the entry ${name} is not allowed`)
    if (entries.set(name, { offset, bytes }).size > limits.treeEntries)
      throw new Error('it has too many entries')
  }
}
