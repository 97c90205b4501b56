import { Duplex } from 'node:stream'
import type { MessagePort } from 'node:worker_threads'

/** A byte stream between two threads, for connections that cannot move. One write is under way in each direction. */
export class PortStream extends Duplex {
  readonly #port: MessagePort
  #onTaken: (() => void) | undefined
  #owesReceipt = false
  #hasEnded = false
  #isPortClosed = false
  #idle: NodeJS.Timeout | undefined

  constructor(port: MessagePort) {
    super({ allowHalfOpen: false })
    this.#port = port
    // As with a socket, a reset must not crash the thread before a handler has taken over.
    this.on('error', () => undefined)
    port.on('message', (message: Uint8Array | 'taken' | 'end') => this.#receive(message))
    port.once('close', () => {
      this.#isPortClosed = true
      if (!this.#hasEnded)
        return void this.destroy(Object.assign(new Error('the connection was reset'), { code: 'ECONNRESET' }))
      // The other side has sent everything, which must still be read.
      this.#receive('taken')
      if (this.readableEnded) this.end()
      else this.once('end', () => this.end())
    })
  }

  override _read(): void {
    // Waiting for the next turn keeps a fast sender from occupying this thread.
    if (this.#owesReceipt) setImmediate(() => this.#port.postMessage('taken'))
    this.#owesReceipt = false
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    const bytes = new Uint8Array(Buffer.concat(chunks.map(({ chunk }) => chunk)))
    if (this.#isPortClosed || !bytes.length) return done()
    this.#onTaken = done
    this.#port.postMessage(bytes, [bytes.buffer])
  }

  override _final(done: () => void): void {
    this.#port.postMessage('end')
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#idle)
    this.#port.close()
    done(error)
  }

  /** Like the method of a socket. */
  destroySoon(): void {
    this.end(() => this.destroy())
  }

  /** Like the method of a socket. */
  setTimeout(ms: number, onTimeout?: () => void): this {
    clearTimeout(this.#idle)
    this.#idle = ms ? setTimeout(() => this.emit('timeout'), ms).unref() : undefined
    return onTimeout ? this.once('timeout', onTimeout) : this
  }

  #receive(message: Uint8Array | 'taken' | 'end'): void {
    this.#idle?.refresh()
    if (message === 'taken') {
      const done = this.#onTaken
      this.#onTaken = undefined
      done?.()
    } else if (message === 'end') {
      this.#hasEnded = true
      this.push(null)
      // This reports the end even if nothing reads.
      this.read(0)
    } else {
      this.#owesReceipt = true
      this.push(Buffer.from(message.buffer))
    }
  }
}
