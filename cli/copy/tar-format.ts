// Reads GNU tar streams. The `tar` package's own streams decode names as UTF-8, which a Linux file name need
// not be. Here a name is a "binary string" with one character per byte.
import { Header } from 'tar'
import { tarBlockBytes, tarPadding } from '../../contract/trees/tar-writer.ts'

export interface TarEntry {
  readonly name: string
  readonly type: Header['type']
  readonly mode: number
  readonly mtime: Date
  readonly size: number
  /** The target of a symlink or hard link. */
  readonly link: string
}

export const toBinary = (text: string): string => Buffer.from(text).toString('latin1')
export const toBytes = (binary: string): Buffer => Buffer.from(binary, 'latin1')

const longestName = 64 * 1024

/** Yields each entry with its content, and skips content that was not read. Throws if the stream is invalid or cut off. */
export async function* readEntries(
  source: AsyncIterable<Buffer>,
): AsyncGenerator<TarEntry & { readonly content: AsyncIterable<Buffer> }> {
  const reader = new ByteReader(source)
  let long: { name?: string; link?: string } = {}
  for (;;) {
    const bytes = await reader.read(tarBlockBytes)
    const { nullBlock, cksumValid, type, size = 0, mode = 0, mtime = new Date() } = new Header(bytes)
    if (nullBlock) return
    const isName = type === 'NextFileHasLongPath' || type === 'NextFileHasLongLinkpath'
    if (!cksumValid || !(size >= 0) || (isName && size > longestName))
      throw new Error('The task sent an invalid archive.')
    const end = reader.position + size
    if (isName) long[type === 'NextFileHasLongPath' ? 'name' : 'link'] = untilNul(await reader.read(size))
    else {
      const { name = untilNul(bytes.subarray(0, 100)), link = untilNul(bytes.subarray(157, 257)) } = long
      long = {}
      yield { name, link, type, size, mode, mtime, content: reader.until(end) }
    }
    for await (const _ of reader.until(end + tarPadding(size).length));
  }
}

const untilNul = (bytes: Buffer): string => bytes.toString('latin1').split('\0', 1)[0] ?? ''

class ByteReader {
  position = 0
  readonly #source: AsyncIterator<Buffer, unknown>
  #rest: Buffer = Buffer.alloc(0)

  constructor(source: AsyncIterable<Buffer>) {
    this.#source = source[Symbol.asyncIterator]()
  }

  async read(size: number): Promise<Buffer> {
    const parts: Buffer[] = []
    for await (const part of this.until(this.position + size)) parts.push(part)
    return Buffer.concat(parts)
  }

  async *until(end: number): AsyncGenerator<Buffer> {
    while (this.position < end) {
      if (this.#rest.length === 0) {
        const next = await this.#source.next()
        if (next.done) throw new Error('The transfer ended early.')
        this.#rest = next.value
      }
      const part = this.#rest.subarray(0, end - this.position)
      this.#rest = this.#rest.subarray(part.length)
      this.position += part.length
      yield part
    }
  }
}
