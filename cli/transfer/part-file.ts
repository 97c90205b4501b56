import { createHash, type Hash } from 'node:crypto'
import { closeSync, constants, fstatSync, ftruncateSync, openSync, readSync, writeSync } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'

const zeros = Buffer.alloc(64 * 1024)
const readBytes = 4 * 1024 ** 2

/** Receives the number of bytes that were just processed. It may throw to cancel. */
export type Advance = (bytes: number) => void

/** An incomplete download. Blocks of zeros are not written, so sparse files stay sparse. */
export class PartFile {
  /** The number of bytes received so far. */
  size = 0
  readonly #fd: number
  #hash = createHash('sha256')
  #endsWithHole = false

  constructor(path: Buffer | string, mode: number) {
    this.#fd = openSync(path, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW, mode)
  }

  /** Continues after the bytes that an earlier download left in the file. */
  async resume(advance: Advance): Promise<void> {
    this.size = await hashInto(this.#hash, this.#fd, advance)
  }

  restart(): void {
    ftruncateSync(this.#fd, 0)
    this.size = 0
    this.#hash = createHash('sha256')
  }

  append(chunk: Uint8Array): void {
    this.#hash.update(chunk)
    for (let at = 0; at < chunk.length;) {
      const length = Math.min(zeros.length, chunk.length - at)
      this.#endsWithHole = zeros.compare(chunk, at, at + length, 0, length) === 0
      const written = this.#endsWithHole ? length : writeSync(this.#fd, chunk, at, length, this.size)
      at += written
      this.size += written
    }
  }

  /** Returns the SHA-256 of the bytes received so far. */
  digest(): string {
    return this.#hash.copy().digest('hex')
  }

  close(): void {
    try {
      if (this.#endsWithHole) ftruncateSync(this.#fd, this.size)
    } finally {
      closeSync(this.#fd)
    }
  }
}

/** Returns the SHA-256 of a file, without following a symlink. */
export async function digestOf(path: Buffer, advance: Advance): Promise<string> {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW)
  try {
    const hash = createHash('sha256')
    await hashInto(hash, fd, advance)
    return hash.digest('hex')
  } finally {
    closeSync(fd)
  }
}

async function hashInto(hash: Hash, fd: number, advance: Advance): Promise<number> {
  const buffer = Buffer.allocUnsafe(Math.min(readBytes, fstatSync(fd).size))
  for (let size = 0; ;) {
    const read = buffer.length && readSync(fd, buffer, 0, buffer.length, size)
    if (read === 0) return size
    hash.update(buffer.subarray(0, read))
    size += read
    advance(read)
    // Synchronous reads are the fastest for small files, but Ctrl-C needs the event loop.
    if (read === readBytes) await nextTurn()
  }
}
