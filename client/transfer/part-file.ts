import { createHash } from 'node:crypto'
import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  lstatSync,
  openSync,
  readSync,
  writeSync,
} from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { TrailingDigest } from './trailing-digest.ts'

const zeros = Buffer.alloc(64 * 1024)
const readBytes = 4 * 1024 ** 2
/** For a smaller file, starting a thread takes longer than it saves. */
const threadFromBytes = 32 * 1024 ** 2

/** Receives the number of bytes that were just processed. It may throw to cancel. */
export type Advance = (bytes: number) => void

/** An incomplete download. Blocks of zeros are not written, so sparse files stay sparse. */
export class PartFile {
  /** The number of bytes received so far. */
  size: number
  readonly #fd: number
  #endsWithHole = false
  #onAppend: ((size: number) => void) | undefined

  /** Continues after the bytes that an earlier download left in the file. */
  constructor(path: Buffer | string, mode: number) {
    this.#fd = openSync(path, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW, mode)
    this.size = fstatSync(this.#fd).size
  }

  restart(): void {
    if (!this.size) return
    ftruncateSync(this.#fd, 0)
    this.size = 0
    this.#onAppend = undefined
  }

  append(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      const length = Math.min(zeros.length, chunk.length - at)
      this.#endsWithHole = zeros.compare(chunk, at, at + length, 0, length) === 0
      const written = this.#endsWithHole ? length : writeSync(this.#fd, chunk, at, length, this.size)
      at += written
      this.size += written
    }
    this.#onAppend?.(this.size)
  }

  /** Runs a download of a file with this many `bytes`, and returns the SHA-256 of the result. */
  async digestAfter(download: () => Promise<void>, bytes: number, signal: AbortSignal): Promise<string> {
    const trailing = bytes >= threadFromBytes ? new TrailingDigest(this.#fd, signal) : undefined
    this.#onAppend = trailing?.extend.bind(trailing)
    try {
      await download()
      this.#fillHole()
      // After a restart, the thread has hashed bytes that are gone.
      if (trailing && this.#onAppend) return await trailing.finish(this.size)
    } finally {
      await trailing?.close()
    }
    return hashOf(this.#fd, () => signal.throwIfAborted())
  }

  /** Returns whether `path` is still this file. */
  isAt(path: Buffer): boolean {
    const found = lstatSync(path, { bigint: true, throwIfNoEntry: false })
    return found?.ino === fstatSync(this.#fd, { bigint: true }).ino
  }

  close(): void {
    try {
      this.#fillHole()
    } finally {
      closeSync(this.#fd)
    }
  }

  #fillHole(): void {
    if (this.#endsWithHole) ftruncateSync(this.#fd, this.size)
  }
}

/** Returns the SHA-256 of a file, without following a symlink. */
export async function digestOf(path: Buffer, advance: Advance): Promise<string> {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW)
  try {
    return await hashOf(fd, advance)
  } finally {
    closeSync(fd)
  }
}

async function hashOf(fd: number, advance: Advance): Promise<string> {
  const hash = createHash('sha256')
  const buffer = Buffer.allocUnsafe(Math.min(readBytes, fstatSync(fd).size))
  for (let size = 0; ;) {
    const read = buffer.length && readSync(fd, buffer, 0, buffer.length, size)
    if (read === 0) return hash.digest('hex')
    hash.update(buffer.subarray(0, read))
    size += read
    advance(read)
    // Synchronous reads are the fastest for small files, but Ctrl-C needs the event loop.
    if (read === readBytes) await nextTurn()
  }
}
