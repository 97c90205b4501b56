import { createHash } from 'node:crypto'
import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { createClient } from '../../contract/api/client.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import type { Tree } from '../../contract/trees/entry.ts'
import type { OpenFile } from '../../contract/trees/large-files.ts'
import { FileChanged } from '../../contract/trees/packer.ts'
import { uploadTree } from '../../contract/trees/upload.ts'
import type { Connection } from '../connection/open.ts'
import { StageProgress } from '../output/stage-progress.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { orInterrupt } from '../commands/experiments/follow.ts'
import { type LocalEntry, metadataOf, reading, stampOf } from './scan.ts'
import { unchanged, type UploadCache } from './upload-cache.ts'

const sliceBytes = 1024 ** 2
const maxBlockingMs = 20
/** A file that was replaced by a symlink must not be followed, and one replaced by a FIFO must not block. */
const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK
const stageLabels = { sending: 'Uploading', verifying: 'Verifying', replicating: 'Storing a second copy' }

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
  const progress = new StageProgress(terminal)
  const pause = pauses()
  const upload = (signal: AbortSignal) =>
    uploadTree({
      client,
      entries,
      signal,
      previous: [...cached.values()],
      createHash: () => createHash('sha256'),
      read: (file, pieceBytes) => readPieces(file, pieceBytes, pause, signal),
      agents: () =>
        [...new Set([transport.answering ?? '', ...transport.addresses])].map((origin) =>
          createClient(transport.sendTo(origin, 0, { quiet: true })),
        ),
      open: openFile,
      crc32,
      bodyOf: (part) => new ReportingBlob([part]),
      sendBlob: ({ sha256, pieces }, onSent) =>
        client.raw('blobs.create', { query: { sha256 }, signal }, new ReportingBlob(pieces, onSent)),
      onProgress: (bytes, total, stage) => progress.update(stageLabels[stage], bytes, total),
      onRetry: ({ message }) => {
        progress.clear()
        terminal.err(`${plain(message)} Retrying.\n`)
      },
    }).finally(() => progress.clear())
  const { sentBytes, ...tree } = await orInterrupt(
    upload,
    'Upload interrupted. Run the same command to resume.',
  ).catch(async (error: unknown) => {
    // The next attempt then need not read these files again. A part of an unfinished pack has no digest.
    const done = entries.filter(({ parts }) => parts?.every(([blob]) => blob))
    if (done.length) await cache.save(account, done)
    throw error
  })
  await cache.save(account, entries)
  const files = counted(entries.filter(({ type, content }) => type === 'file' && !content).length, 'file')
  terminal.err(`Uploaded ${files}, ${formatBytes(tree.bytes)} (${formatBytes(sentBytes)} sent).\n`)
  return tree
}

/**
 * Returns a function to await between synchronous reads. On a slow disk, small files would otherwise block Ctrl-C and
 * the requests in flight, until those time out.
 */
function pauses(): () => Promise<void> {
  let pausedAt = performance.now()
  return async () => {
    if (performance.now() - pausedAt < maxBlockingMs) return
    await nextTurn()
    pausedAt = performance.now()
  }
}

/** Reads the file as it is now, which may differ from the scan, and updates its entry. */
async function* readPieces(
  file: LocalEntry,
  pieceBytes: number,
  pause: () => Promise<void>,
  signal: AbortSignal,
): AsyncGenerator<Buffer<ArrayBuffer>, void, void> {
  if (file.content) return yield file.content
  const fd = reading(file.path, () => openSync(file.location, flags))
  try {
    const before = fstatSync(fd)
    if (file.offset === undefined) Object.assign(file, metadataOf(before))
    const size = file.offset === undefined ? before.size : file.bytes
    for (let at = 0; at < size; at += pieceBytes) {
      signal.throwIfAborted()
      const piece = Buffer.allocUnsafe(Math.min(pieceBytes, size - at))
      const isWhole = reading(file.path, () => fill(fd, piece, (file.offset ?? 0) + at))
      if (!isWhole || stampOf(fstatSync(fd)) !== stampOf(before)) throw changed(file)
      yield piece
      await pause()
    }
  } finally {
    closeSync(fd)
  }
}

const changed = ({ path }: LocalEntry) =>
  new FileChanged(
    `${plain(path)} keeps changing during the upload. Stop the program that writes it, or list it in .submarineignore.`,
  )

async function openFile(file: LocalEntry): Promise<OpenFile> {
  const { content, offset } = file
  if (content) return { read: async (start, end) => content.subarray(start, end) }
  const unreadable = (error: unknown) =>
    reading(file.path, () => {
      throw error
    })
  const handle = await open(file.location, flags).catch(unreadable)
  const before = fstatSync(handle.fd)
  if (offset === undefined) Object.assign(file, metadataOf(before), { bytes: before.size })
  // New buffers of this size would cause many full garbage collections.
  const buffers: Buffer<ArrayBuffer>[] = []
  async function read(start: number, end: number) {
    const free = buffers.length > 2 ? buffers.shift() : undefined
    const part = free?.length === end - start ? free : Buffer.allocUnsafe(end - start)
    buffers.push(part)
    for (let at = 0; at < part.length;) {
      const position = (offset ?? 0) + start + at
      const { bytesRead } = await handle.read(part, at, part.length - at, position).catch(unreadable)
      if (!bytesRead || stampOf(await handle.stat()) !== stampOf(before)) throw changed(file)
      at += bytesRead
    }
    return part
  }
  return { read, close: () => handle.close() }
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
  readonly #pieces: readonly Uint8Array<ArrayBuffer>[]
  readonly #onSent: ((bytes: number) => void) | undefined

  constructor(pieces: readonly Uint8Array<ArrayBuffer>[], onSent?: (bytes: number) => void) {
    super([])
    const size = pieces.reduce((sum, { length }) => sum + length, 0)
    // Each piece is a write of its own, which is slow for small ones.
    this.#pieces = size / pieces.length < sliceBytes / 16 ? [Buffer.concat(pieces)] : pieces
    this.#onSent = onSent
    Object.defineProperty(this, 'size', { value: size })
  }

  override stream(): ReturnType<Blob['stream']> {
    return ReadableStream.from(this.#slices())
  }

  *#slices() {
    let sent = 0
    for (const piece of this.#pieces) {
      for (let at = 0; at < piece.length; at += sliceBytes) {
        this.#onSent?.(sent + at)
        yield piece.subarray(at, at + sliceBytes)
      }
      sent += piece.length
    }
  }
}
