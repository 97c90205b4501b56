import { once } from 'node:events'
import { Worker } from 'node:worker_threads'

/** The program is text, so that the bundled CLI needs no further file. */
const program = `
const { parentPort, workerData: fd } = process.getBuiltinModule('worker_threads')
const { readSync } = process.getBuiltinModule('fs')
const hash = process.getBuiltinModule('crypto').createHash('sha256')
const buffer = Buffer.allocUnsafe(256 * 1024)
let at = 0
parentPort.on('message', ({ until, isLast }) => {
  for (let read; (read = readSync(fd, buffer, 0, Math.min(buffer.length, until - at), at)); at += read)
    hash.update(buffer.subarray(0, read))
  if (isLast) parentPort.postMessage(hash.digest('hex'))
})`
const stepBytes = 4 * 1024 ** 2

/** Hashes a growing file on another thread, because SHA-256 can take longer than receiving and writing it. */
export class TrailingDigest {
  readonly #worker: Worker
  readonly #result: Promise<unknown[]>
  #until = 0

  /** The descriptor must stay open until `close` has resolved. Aborting `signal` rejects `finish`. */
  constructor(fd: number, signal: AbortSignal) {
    this.#worker = new Worker(program, { eval: true, workerData: fd, execArgv: [] })
    this.#result = once(this.#worker, 'message', { signal })
    this.#result.catch(() => undefined)
  }

  extend(until: number): void {
    if (until - this.#until >= stepBytes) this.#worker.postMessage({ until: (this.#until = until) })
  }

  /** Returns the SHA-256 of the first `bytes` of the file. */
  async finish(bytes: number): Promise<string> {
    this.#worker.postMessage({ until: bytes, isLast: true })
    return String((await this.#result)[0])
  }

  async close(): Promise<void> {
    await this.#worker.terminate()
  }
}
