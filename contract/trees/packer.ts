import { limits } from '../api/limits.ts'
import { largestPackedFile, type Part, type TreeEntry } from './entry.ts'

const MiB = 1024 ** 2
const chunkBytes = 32 * MiB
/** The average size of a pack. Larger content gets a blob of its own. */
const usualPackBytes = 8 * MiB
const mostReads = 3

/** A file changed while it was read. */
export class FileChanged extends Error {}

/** Access to files and to SHA-256, which differ between Node and browsers. */
export interface ContentSource<Entry> {
  /** Yields a file's content in pieces of `pieceBytes`; only the last is shorter. May throw FileChanged. */
  readonly read: (file: Entry, pieceBytes: number) => AsyncIterable<Uint8Array<ArrayBuffer>>
  readonly createHash: () => {
    update(bytes: Uint8Array): unknown
    digest(encoding: 'hex'): string | Promise<string>
  }
}

export interface BlobContent {
  readonly sha256: string
  readonly pieces: Uint8Array<ArrayBuffer>[]
  readonly bytes: number
}

/**
 * Returns the least size in bytes of a tree's blobs. It grows with the tree, which has about 4,096 blobs at most until they
 * reach 64 MiB, and always fewer than `limits.treeBlobs`.
 */
export function smallestBlob(treeBytes: number): number {
  const preferred = Math.min(64 * MiB, treeBytes / 4096)
  const needed = treeBytes / (limits.treeBlobs - 1024)
  return 2 ** Math.ceil(Math.log2(Math.max(largestPackedFile, preferred, needed)))
}

/** Returns the size in bytes from which a file of a tree is a blob of its own. */
export const smallestWholeFile = (treeBytes: number): number =>
  Math.max(usualPackBytes, smallestBlob(treeBytes))

/**
 * Packs files into blobs. Whether a pack ends after a file depends on that file's path and size, not on the offset.
 * An edit therefore changes one pack and leaves the others as they were. A file that has grown large
 * since it was listed is cut into chunks.
 */
export class Packer<Entry extends TreeEntry> {
  readonly #source: ContentSource<Entry>
  readonly #known: Map<string, Part[]>
  readonly #smallest: number
  readonly #onReused: (bytes: number) => void
  #pack = { pieces: [] as Uint8Array<ArrayBuffer>[], parts: [] as Part[], bytes: 0 }

  /** `known` has the parts of content that need not be sent, by digest. The packer adds to it. */
  constructor(
    source: ContentSource<Entry>,
    known: Map<string, Part[]>,
    smallest: number,
    onReused: (bytes: number) => void,
  ) {
    this.#source = source
    this.#known = known
    this.#smallest = smallest
    this.#onReused = onReused
  }

  /** Reads the files in order, and sets their `bytes`, `sha256` and `parts`. The parts are complete at the end. */
  async *blobsOf(files: Iterable<Entry>): AsyncGenerator<BlobContent> {
    for (const file of files)
      for (let reads = 1; ; reads++)
        try {
          yield* this.#add(file)
          break
        } catch (error) {
          if (!(error instanceof FileChanged) || reads === mostReads) throw error
        }
    if (this.#pack.bytes > 0) yield this.#closePack()
  }

  async *#add(file: Entry): AsyncGenerator<BlobContent> {
    const hash = this.#source.createHash()
    const parts: Part[] = []
    const pieceBytes = Math.max(chunkBytes, this.#smallest)
    let rest = new Uint8Array(0)
    let bytes = 0
    for await (const piece of this.#source.read(file, pieceBytes)) {
      hash.update(piece)
      bytes += piece.length
      if (piece.length < pieceBytes) rest = piece
      else yield this.#chunk(piece, parts)
    }
    const sha256 = await hash.digest('hex')
    const known = this.#known.get(sha256)
    Object.assign(file, { bytes, sha256, parts: known ?? parts })
    if (known) return this.#onReused(rest.length)
    this.#known.set(sha256, parts)
    if (rest.length >= Math.max(usualPackBytes, this.#smallest)) yield this.#chunk(rest, parts)
    else if (rest.length > 0) {
      const part: Part = ['', this.#pack.bytes, rest.length]
      parts.push(part)
      this.#pack.parts.push(part)
      this.#pack.pieces.push(rest)
      this.#pack.bytes += rest.length
      if (this.#endsPack(file.path, rest.length)) yield this.#closePack()
    }
  }

  #endsPack(path: string, bytes: number): boolean {
    if (this.#pack.bytes < this.#smallest) return false
    return this.#pack.bytes >= chunkBytes - usualPackBytes || fractionOf(path) < bytes / usualPackBytes
  }

  async #chunk(piece: Uint8Array<ArrayBuffer>, parts: Part[]): Promise<BlobContent> {
    const sha256 = await this.#digest([piece])
    parts.push([sha256, 0, piece.length])
    return { sha256, pieces: [piece], bytes: piece.length }
  }

  async #closePack(): Promise<BlobContent> {
    const { pieces, parts, bytes } = this.#pack
    this.#pack = { pieces: [], parts: [], bytes: 0 }
    const sha256 = await this.#digest(pieces)
    for (const part of parts) part[0] = sha256
    return { sha256, pieces, bytes }
  }

  #digest(pieces: readonly Uint8Array[]): string | Promise<string> {
    const hash = this.#source.createHash()
    for (const piece of pieces) hash.update(piece)
    return hash.digest('hex')
  }
}

/** Maps a text evenly to the range from 0 to 1, by multiplicative hashing. */
function fractionOf(text: string): number {
  let hash = 0
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return (hash >>> 0) / 2 ** 32
}
