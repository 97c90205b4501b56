import { createHash } from 'node:crypto'
import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { largestPackedFile, type Tree } from '../../contract/trees/entry.ts'
import { FileChanged } from '../../contract/trees/packer.ts'
import { uploadTree } from '../../contract/trees/upload.ts'
import type { Connection } from '../connection/open.ts'
import { ProgressLine } from '../output/progress.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { orInterrupt } from '../commands/experiments/follow.ts'
import { type LocalEntry, metadataOf, reading, stampOf } from './scan.ts'
import { unchanged, type UploadCache } from './upload-cache.ts'

const sliceBytes = 1024 ** 2

/** Uploads the entries from `scanDirectory` as a tree. Files that the cache knows are neither read nor sent. */
export async function uploadEntries(
  terminal: Terminal,
  { client, transport, user }: Connection,
  entries: readonly LocalEntry[],
  cache: UploadCache,
): Promise<Tree> {
  const account = `${transport.ca ?? transport.addresses[0]} ${user}`
  const cached = await cache.load(account)
  for (const entry of entries) entry.sha256 = unchanged(cached, entry)?.sha256
  const progress = new ProgressLine(terminal, 'Uploading')
  const upload = (signal: AbortSignal) =>
    uploadTree({
      client,
      entries,
      signal,
      previous: [...cached.values()],
      createHash: () => createHash('sha256'),
      read: (file, pieceBytes) => readPieces(file, pieceBytes, signal),
      sendBlob: ({ sha256, pieces }, onSent) =>
        client.raw('blobs.create', { query: { sha256 }, signal }, new ReportingBlob(pieces, onSent)),
      onProgress: (bytes, total) => progress.update(bytes, total),
      onRetry: ({ message }) => {
        progress.clear()
        terminal.err(`${plain(message)} Retrying.\n`)
      },
    }).finally(() => progress.clear())
  const { sentBytes, ...tree } = await orInterrupt(
    upload,
    'Upload interrupted. Run the same command to resume.',
  )
  await cache.save(account, entries)
  const files = counted(entries.filter(({ type, content }) => type === 'file' && !content).length, 'file')
  terminal.err(`Uploaded ${files}, ${formatBytes(tree.bytes)} (${formatBytes(sentBytes)} sent).\n`)
  return tree
}

/** Reads the file as it is now, which may differ from the scan, and updates its entry. */
async function* readPieces(
  file: LocalEntry,
  pieceBytes: number,
  signal: AbortSignal,
): AsyncGenerator<Buffer<ArrayBuffer>, void, void> {
  if (file.content) return yield file.content
  // A file that was replaced by a symlink must not be followed, and one replaced by a FIFO must not block.
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK
  const fd = reading(file.path, () => openSync(file.location, flags))
  try {
    const before = fstatSync(fd)
    if (file.offset === undefined) Object.assign(file, metadataOf(before))
    const size = file.offset === undefined ? before.size : file.bytes
    for (let at = 0; at < size; at += pieceBytes) {
      signal.throwIfAborted()
      const piece = Buffer.allocUnsafe(Math.min(pieceBytes, size - at))
      const isWhole = reading(file.path, () => fill(fd, piece, (file.offset ?? 0) + at))
      if (!isWhole || stampOf(fstatSync(fd)) !== stampOf(before))
        throw new FileChanged(
          `${plain(file.path)} keeps changing during the upload. Stop the program that writes it, or list it in .submarineignore.`,
        )
      yield piece
      // Lets the requests in flight and Ctrl-C proceed.
      if (piece.length > largestPackedFile) await nextTurn()
    }
  } finally {
    closeSync(fd)
  }
}

/** Returns false if the file ends before the buffer is full. */
function fill(fd: number, buffer: Buffer, position: number): boolean {
  for (let at = 0; at < buffer.length;) {
    const read = readSync(fd, buffer, at, buffer.length - at, position + at)
    if (read === 0) return false
    at += read
  }
  return true
}

/** A request body that can be sent again and reports its progress. A real Blob would copy the content several times. */
class ReportingBlob extends Blob {
  readonly #content: Uint8Array<ArrayBuffer>
  readonly #onSent: (bytes: number) => void

  constructor(pieces: readonly Uint8Array<ArrayBuffer>[], onSent: (bytes: number) => void) {
    super([])
    this.#content = pieces.length === 1 && pieces[0] ? pieces[0] : Buffer.concat(pieces)
    this.#onSent = onSent
    Object.defineProperty(this, 'size', { value: this.#content.length })
  }

  override stream(): ReturnType<Blob['stream']> {
    return ReadableStream.from(this.#slices())
  }

  *#slices() {
    for (let at = 0; at < this.#content.length; at += sliceBytes) {
      this.#onSent(at)
      yield this.#content.subarray(at, at + sliceBytes)
    }
  }
}
