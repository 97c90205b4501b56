import { Socket } from 'node:net'
import { Duplex, finished } from 'node:stream'
import { TLSSocket } from 'node:tls'

/** A frame is a 16-bit length and its payload. With this payload, it fills one TLS record. */
const maxPayload = 16 * 1024 - 2

/**
 * A byte stream between two agents, after one opening message in each direction. An empty frame marks the end of the
 * data, because Node's TLS sockets cannot tell a half-close from an abort.
 */
export class Tunnel extends Duplex {
  readonly #socket: Socket
  readonly #opening = Promise.withResolvers<string>()
  #isOpen = false
  #hasEnded = false
  #rest: Buffer = Buffer.alloc(0)

  constructor(socket: Socket) {
    super({ allowHalfOpen: false })
    this.#socket = socket
    this.on('error', () => undefined)
    socket.on('data', (chunk: Buffer) => this.#receive(chunk))
    socket.on('timeout', () => this.emit('timeout'))
    socket.once('close', () => {
      const reset = Object.assign(new Error('the connection was reset'), { code: 'ECONNRESET' })
      this.#opening.reject(reset)
      if (!this.#hasEnded || !this.writableEnded) this.destroy(reset)
    })
  }

  /** Resolves to the other side's opening message. Rejects if the connection closes first. */
  opening(): Promise<string> {
    return this.#opening.promise
  }

  override _read(): void {
    this.#socket.resume()
  }

  override _write(chunk: Buffer, _encoding: unknown, done: (error?: Error | null) => void): void {
    const parts: Buffer[] = []
    for (let at = 0; at < chunk.length; at += maxPayload) {
      const payload = chunk.subarray(at, at + maxPayload)
      parts.push(Buffer.of(payload.length >> 8, payload.length & 255), payload)
    }
    this.#socket.write(Buffer.concat(parts), done)
  }

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), undefined, done)
  }

  override _final(done: (error?: Error | null) => void): void {
    this.#socket.write(Buffer.alloc(2), done)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy()
    done(error)
  }

  // Node's HTTP agent calls these on the connections that it pools.
  readonly setKeepAlive = () => this
  readonly ref = () => this
  readonly unref = () => this
  readonly setTimeout = (ms: number) => this.#socket.setTimeout(ms) && this

  #receive(chunk: Buffer): void {
    let data = this.#rest.length ? Buffer.concat([this.#rest, chunk]) : chunk
    while (data.length >= 2 && data.length >= 2 + data.readUInt16BE()) {
      const payload = data.subarray(2, 2 + data.readUInt16BE())
      data = data.subarray(2 + payload.length)
      this.#hasEnded ||= !payload.length
      if (!this.#isOpen) this.#opening.resolve(payload.toString())
      else if (this.#hasEnded) this.push(null)
      else if (!this.push(payload)) this.#socket.pause()
      this.#isOpen = true
    }
    this.#rest = data
  }
}

/** Pipes two streams into each other, and passes on back-pressure, half-closes and aborts. */
export function splice(one: Duplex, other: Duplex): void {
  forward(one, other)
  forward(other, one)
}

function forward(from: Duplex, to: Duplex): void {
  from.allowHalfOpen = true
  from.pipe(to)
  finished(from, (error) => {
    // A stream between threads can close in order while `to` still sends, which nothing would read any more.
    if (!error && !to.readableEnded) finished(to, { readable: false }, () => to.destroy())
    if (!error || to.destroyed) return
    // Only a plain TCP socket can be reset, and only before it is shut down.
    if (to instanceof Socket && !(to instanceof TLSSocket) && !to.writableEnded) to.resetAndDestroy()
    else to.destroy()
  })
}
