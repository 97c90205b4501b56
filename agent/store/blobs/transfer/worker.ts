// The worker thread of transfers.ts. A connection carries the bytes of one file, and in the other direction the
// number of bytes received so far. It uses TLS 1.3 with a pre-shared key (RFC 8446, section 2.2).
import { ftruncateSync, readSync, writeSync } from 'node:fs'
import type { Socket } from 'node:net'
import { connect, type ConnectionOptions, createSecureContext, createServer, type TLSSocket } from 'node:tls'
import { blockBytes, matches, type Span } from '../block-hash.ts'
import { serveObjects } from '../thread-pool.ts'
import { SendWindow } from './send-window.ts'

/** No certificate is trusted or offered, so a handshake succeeds only with the key. */
const tlsOptions = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256', ca: [] as string[] } as const
const secureContext = createSecureContext(tlsOptions)
const countBytes = 6
/** A call returns after about this many ms, so that the main thread can report progress and pace the transfer. */
const stepMs = 100
/** A receiver acknowledges nothing while more blocks than this wait to be written. */
const mostWaiting = 8
const zeros = Buffer.alloc(64 * 1024)

const damaged = () => Object.assign(new Error('A block does not match its checksum.'), { code: 'EBADMSG' })
const stalled = () => Object.assign(new Error('The other agent does not respond.'), { code: 'ETIMEDOUT' })

/** Where a receiver connects to, and how many bytes it gets. */
export interface Ticket {
  readonly host: string
  readonly port: number
  readonly localPort: number
  readonly key: string
  readonly bytes: number
}

/** One end of a connection: `accept` and `send`, or `connect` and `receive`. */
export class FileConnection {
  readonly #sockets: Socket[] = []
  #secure: TLSSocket | undefined
  #failure: Error | undefined
  #idleMs = 0
  #wake: () => void = () => undefined
  readonly #window = new SendWindow()
  readonly #spare: Buffer[] = []
  readonly #waiting: Buffer[] = []
  #filling: Buffer | undefined
  #received = 0
  #acknowledging: NodeJS.Immediate | undefined

  async accept({ socket, key, idleMs }: { socket: Socket; key: string; idleMs: number }): Promise<void> {
    this.#idleMs = idleMs
    const server = createServer({ ...tlsOptions, pskCallback: () => Buffer.from(key, 'hex') }, (secure) => {
      this.#secure = this.#watch(secure).on('readable', () => {
        for (let count; (count = secure.read(countBytes) as Buffer | null)?.length === countBytes;)
          this.#window.acknowledge(count?.readUIntBE(0, countBytes) ?? 0, performance.now())
        this.#wake()
      })
      this.#wake()
    })
    server.on('tlsClientError', (error) => this.#fail(error)).emit('connection', this.#watch(socket))
    await this.#until(() => !!this.#secure)
  }

  /** Sends a span without its bytes before `from`, and returns the offset that it reached. */
  async send({ from, ...span }: Span & { from: number }): Promise<number> {
    const due = performance.now() + stepMs
    const buffer = (this.#spare[0] ??= Buffer.allocUnsafe(blockBytes))
    let at = span.start
    do {
      const block = buffer.subarray(0, readSync(span.fd, buffer, 0, Math.min(blockBytes, span.end - at), at))
      if (!matches(span, at, block)) throw damaged()
      await this.#write(block.subarray(Math.max(0, from - at)))
      at += block.length
    } while (at < span.end && performance.now() < due)
    return at
  }

  /** Waits until the receiver has everything that was sent. */
  drain(): Promise<void> {
    return this.#until(() => !this.#window.unacknowledged)
  }

  async #write(data: Buffer): Promise<void> {
    for (let at = 0, room = 0; at < data.length; at += room) {
      await this.#until(() => (room = this.#window.room(performance.now())) > 0)
      const piece = data.subarray(at, at + room)
      this.#window.send(piece.length, performance.now())
      let isWritten = false
      this.#secure?.write(piece, () => {
        isWritten = true
        this.#wake()
      })
      await this.#until(() => isWritten)
    }
  }

  async connect({ key, bytes, idleMs, ...address }: Ticket & { idleMs: number }): Promise<void> {
    this.#idleMs = idleMs
    const buffer = Buffer.allocUnsafe(64 * 1024)
    const socket = connect({
      ...address,
      secureContext,
      pskCallback: () => ({ identity: 'file', psk: Buffer.from(key, 'hex') }),
      checkServerIdentity: () => undefined,
      onread: { buffer, callback: (length: number) => this.#collect(buffer.subarray(0, length), bytes) },
    } as ConnectionOptions)
    this.#watch(socket.setNoDelay(true)).once('secureConnect', () => {
      if (socket.getPeerX509Certificate())
        return this.#fail(new Error('The other agent did not use the key.'))
      this.#secure = socket
      this.#wake()
    })
    await this.#until(() => !!this.#secure)
  }

  /** Appends the next blocks to a file that ends at the start of the span, and returns the offset that it reached. */
  async receive(span: Span): Promise<number> {
    const due = performance.now() + stepMs
    let at = span.start
    await this.#until(() => this.#waiting.length > 0)
    for (let block; at < span.end && (block = this.#waiting.shift());) {
      if (!matches(span, at, block)) throw damaged()
      appendSparse(span.fd, block, at)
      at += block.length
      this.#spare.push(block)
      this.#acknowledge()
      if (performance.now() > due) break
      if (at < span.end && !this.#waiting.length)
        await this.#within(due - performance.now(), () => this.#waiting.length > 0)
    }
    return at
  }

  #collect(data: Buffer, total: number): void {
    if (this.#received + data.length > total) return this.#fail(new Error('The other agent sent too much.'))
    for (let at = 0; at < data.length;) {
      const block = (this.#filling ??= this.#spare.pop() ?? Buffer.allocUnsafe(blockBytes))
      const filled = this.#received % blockBytes
      const copied = data.copy(block, filled, at)
      at += copied
      this.#received += copied
      if (filled + copied < blockBytes && this.#received < total) continue
      this.#waiting.push(block.subarray(0, filled + copied))
      this.#filling = undefined
      this.#wake()
    }
    this.#acknowledge()
  }

  #acknowledge(): void {
    this.#acknowledging ??= setImmediate(() => {
      this.#acknowledging = undefined
      if (this.#failure || this.#waiting.length > mostWaiting) return
      const count = Buffer.allocUnsafe(countBytes)
      count.writeUIntBE(this.#received, 0, countBytes)
      this.#secure?.write(count)
    })
  }

  close(): void {
    this.#fail(new Error('The connection was closed.'))
  }

  #watch<T extends Socket>(socket: T): T {
    this.#sockets.push(socket)
    return socket.on('error', (error) => this.#fail(error)).on('close', () => this.close())
  }

  #fail(error: Error): void {
    this.#failure ??= new Error(error.message)
    for (const socket of this.#sockets) socket.destroy()
    this.#wake()
  }

  async #until(holds: () => boolean): Promise<void> {
    if (!(await this.#within(this.#idleMs, holds))) throw this.#failure ?? stalled()
  }

  /** Resolves to false if the time runs out or the connection fails first. */
  async #within(ms: number, holds: () => boolean): Promise<boolean> {
    if (holds()) return true
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const timer = setTimeout(resolve, Math.max(1, ms), false)
    this.#wake = () => {
      const isMet = holds()
      if (!isMet && !this.#failure) return
      this.#wake = () => undefined
      resolve(isMet)
    }
    this.#wake()
    return promise.finally(() => clearTimeout(timer))
  }
}

/** Leaves holes for runs of zeros, so that a sparse file stays sparse. */
function appendSparse(fd: number, block: Buffer, position: number): void {
  let from = 0
  const writeUpTo = (to: number) => {
    while (from < to) from += writeSync(fd, block, from, to - from, position + from)
  }
  for (let at = 0; at < block.length; at += zeros.length) {
    if (!zeros.equals(block.subarray(at, at + zeros.length))) continue
    writeUpTo(at)
    from = at + zeros.length
  }
  if (from === block.length) ftruncateSync(fd, position + from)
  writeUpTo(block.length)
}

serveObjects(() => new FileConnection())
