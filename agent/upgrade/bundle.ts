import { Readable } from 'node:stream'
import type { ReadEntry } from 'tar'
import type { ReleaseManifest } from '../../contract/index.ts'
import type { Lease } from '../store/store.ts'
import { isUnreadable, readTar } from '../store/tar.ts'
import { notARelease, readManifest } from './verify.ts'

/** The manifest and its signature come first. Nothing is stored until they are verified. */
const manifestName = 'manifest.json'
const signatureName = 'manifest.json.sig'
const mostManifest = 256 << 10

export interface ReadBundle {
  readonly text: string
  readonly signature: string
  readonly manifest: ReleaseManifest
}

/**
 * Streams a release bundle: verifies the manifest's signature, then stores each file and checks its signed digest. On
 * failure the source stays open, so that the caller can still send a response.
 */
export async function readBundle(
  source: Readable,
  blobs: Pick<Lease, 'put'>,
  key: string | undefined,
): Promise<ReadBundle> {
  const reader = new Reader(blobs, key)
  try {
    await readTar(source, (entry, content) => reader.take(entry, content))
  } catch (error) {
    throw isUnreadable(error) ? notARelease('not a valid tar file') : error
  }
  return reader.end()
}

/** Reads the entries of a bundle and enforces their order. */
class Reader {
  readonly #blobs: Pick<Lease, 'put'>
  readonly #key: string | undefined
  readonly #stored = new Set<string>()
  #text: string | undefined
  #read: ReadBundle | undefined

  constructor(blobs: Pick<Lease, 'put'>, key: string | undefined) {
    this.#blobs = blobs
    this.#key = key
  }

  async take(entry: ReadEntry, content: AsyncIterable<Buffer>): Promise<void> {
    if (this.#text === undefined) this.#text = await this.#small(entry, manifestName)
    else if (!this.#read) {
      const signature = (await this.#small(entry, signatureName)).trim()
      const manifest = readManifest(this.#text, signature, this.#key)
      this.#read = { text: this.#text, signature, manifest }
    } else await this.#store(entry, content, this.#read.manifest)
  }

  async #small(entry: ReadEntry, name: string): Promise<string> {
    if (entry.path !== name) throw notARelease(`expected ${name}, found ${JSON.stringify(entry.path)}`)
    if (entry.size > mostManifest) throw notARelease(`${name} has an unexpected size (${entry.size} bytes)`)
    return Buffer.from(await entry.bytes()).toString()
  }

  async #store(entry: ReadEntry, content: AsyncIterable<Buffer>, { files }: ReleaseManifest): Promise<void> {
    const file = files.find(({ name }) => name === entry.path)
    if (!file) throw notARelease(`it contains ${JSON.stringify(entry.path)}, which is not in its manifest`)
    if (file.bytes !== entry.size)
      throw notARelease(`${file.name} has ${entry.size} bytes, but the manifest says ${file.bytes}`)
    await this.#blobs.put(Readable.from(content, { objectMode: false }), { sha256: file.sha256 })
    this.#stored.add(file.name)
  }

  /** Throws if the bundle is incomplete. */
  end(): ReadBundle {
    if (!this.#read) throw notARelease('it has no manifest')
    const lacking = this.#read.manifest.files.find(({ name }) => !this.#stored.has(name))
    if (lacking) throw notARelease(`${lacking.name} is missing, or the bundle is truncated`)
    return this.#read
  }
}
