import { createHash } from 'node:crypto'
import path from 'node:path'
import { Readable } from 'node:stream'
import type { ReadEntry } from 'tar'
import { ProblemError } from '../../../contract/index.ts'
import type { Blobs } from '../../store/store.ts'
import { isUnreadable, readTar } from '../../store/tar.ts'
import { tooLarge } from '../blobs.ts'

export interface StoredFile {
  readonly sha256: string
  readonly bytes: number
}

/** An archive whose files are in the blob store, by path. */
export type Stored = ReadonlyMap<string, StoredFile>

const mostEntries = 20_000
/** Unpacked: a file of a few MB can hold terabytes of zeros. */
const mostUnpacked = 64 * 1024 ** 3

/**
 * Streams every file of a tar archive (plain, gzip or zstd) into the blob store, and returns the archive's digest.
 * Layers can precede the manifest, so all files are stored, and unreferenced ones are collected later. On failure the
 * source stays open, so that the caller can still send a response.
 */
export async function storeArchive(
  source: Readable,
  blobs: Pick<Blobs, 'put'>,
  most = mostUnpacked,
): Promise<{ files: Stored; sha256: string }> {
  const taker = new EntryTaker(blobs, most)
  const hash = createHash('sha256')
  try {
    await readTar(
      source,
      (entry) => taker.take(entry),
      (chunk) => hash.update(chunk),
    )
  } catch (error) {
    throw isUnreadable(error) ? notAnArchive(`not a valid tar file (${error.message})`) : error
  }
  return { files: resolveLinks(taker.files, taker.links), sha256: hash.digest('hex') }
}

export const notAnArchive = (why: string): ProblemError =>
  new ProblemError('invalid_request', `Invalid image archive: ${why}.`, {
    hint: 'Use the output of `docker save IMAGE`, or a tar file of an OCI image layout. It can be compressed with gzip.',
  })

/** Stores the files of an archive, and remembers its links. */
class EntryTaker {
  readonly files = new Map<string, StoredFile>()
  readonly links = new Map<string, string>()
  readonly #blobs: Pick<Blobs, 'put'>
  readonly #most: number
  #bytes = 0

  constructor(blobs: Pick<Blobs, 'put'>, most: number) {
    this.#blobs = blobs
    this.#most = most
  }

  async take(entry: ReadEntry): Promise<void> {
    const at = path.posix.normalize(entry.path)
    if (this.files.size + this.links.size >= mostEntries)
      throw notAnArchive(`it contains more than ${mostEntries} files`)
    this.#bytes += entry.size
    // Before any of it is written.
    if (this.#bytes > this.#most) throw tooLarge(this.#most)
    if (entry.type === 'SymbolicLink' || entry.type === 'Link') {
      const target = entry.linkpath ?? ''
      this.links.set(at, entry.type === 'Link' ? target : path.posix.join(path.posix.dirname(at), target))
    } else if (entry.type !== 'Directory') {
      this.files.set(at, await this.#blobs.put(Readable.from(entry, { objectMode: false })))
      return
    }
    entry.resume()
  }
}

/** Older engines write a layer that two images share once, and links to it. */
function resolveLinks(files: Map<string, StoredFile>, links: ReadonlyMap<string, string>): Stored {
  for (const [at, target] of links) {
    let end = path.posix.normalize(target)
    for (let hops = 0; links.has(end) && hops < 40; hops++) end = path.posix.normalize(links.get(end) ?? '')
    const file = files.get(end)
    if (file) files.set(at, file)
  }
  return files
}
