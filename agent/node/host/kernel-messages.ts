import { closeSync, constants, openSync, readSync } from 'node:fs'

/** Reads the kernel log, from the oldest message that the kernel still has. */
export class KernelMessages {
  readonly #path: string
  #fd: number | undefined
  #unreadable = false

  constructor(path = '/dev/kmsg') {
    this.#path = path
  }

  /**
   * Yields the messages that were written since the last call, or nothing where the log may not be read. Any user can
   * put text in a message: a crash logs the process name (15 characters) first, and a file name later. A pattern must
   * therefore match more than 15 fixed characters at the start.
   */
  *newLines(): Generator<string> {
    if (this.#unreadable) return
    const chunk = Buffer.alloc(8192)
    try {
      // It cannot block: the kernel answers EAGAIN after the newest record.
      this.#fd ??= openSync(this.#path, constants.O_RDONLY | constants.O_NONBLOCK)
      for (;;) {
        const length = readRecord(this.#fd, chunk)
        if (length === 0) return
        const lines = chunk.toString('utf8', 0, Math.max(length, 0)).split('\n')
        for (const line of lines) if (/^\d/.test(line)) yield line.slice(line.indexOf(';') + 1)
      }
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code !== 'EAGAIN') this.#unreadable = true
    }
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd)
    this.#fd = undefined
  }
}

/** Returns -1 if the next record was overwritten before it was read. The caller can continue reading. */
function readRecord(fd: number, chunk: Buffer): number {
  try {
    return readSync(fd, chunk)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EPIPE') return -1
    throw error
  }
}
