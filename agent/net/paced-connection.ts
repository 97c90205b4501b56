// Limits the time that a thread spends on connections that have not authenticated. A few bytes can be expensive in any
// layer: TLS records, HTTP/2 frames, chunks, or whole requests. The limit therefore sits below all of them.
import { AsyncLocalStorage } from 'node:async_hooks'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { Server as TlsServer } from 'node:tls'
import { queueAnonymousStep } from './anonymous-turns.ts'

/** How much of a connection is parsed in one step. TLS can release up to 16 KiB then, if that completes a record. */
const stepBytes = 4096
/** A handshake and a first request with its token are smaller than this. */
const newConnectionBytes = 16 * 1024

type Request = IncomingMessage | Http2ServerRequest
/** A key, because the socket of an HTTP/2 request is a proxy that a WeakMap would not recognize. */
const pacing = Symbol('pacing')
const pacingOf = (socket: object) => (socket as { [pacing]?: PacedConnection })[pacing]

/**
 * Passes a connection's bytes on in small steps, which take turns with those of all other anonymous connections, until
 * `markAuthenticated` is called. A client that sends more is slowed down by TCP, and is never refused.
 */
export class PacedConnection extends Duplex {
  readonly [pacing] = this
  readonly #socket: Duplex & Partial<Pick<Socket, 'setTimeout'>>
  /** The handlers of parsed requests. Each is a step of its own, because a few bytes can hold hundreds of requests. */
  readonly #handlers: (() => void)[] = []
  readonly #openRequests = new Set<Request>()
  #isAuthenticated = false
  #isWaiting = false
  #wantsData = false
  #passedBytes = 0

  constructor(socket: Duplex, { autoDestroy = true } = {}) {
    super({ allowHalfOpen: socket.allowHalfOpen, autoDestroy })
    this.#socket = socket
    copyAddresses(socket, this)
    // The reader decides whether the client's end also ends the responses.
    socket.allowHalfOpen = true
    socket.on('readable', () => this.#continue())
    socket.once('end', () => {
      this.push(null)
      // This reports the end even if nothing reads.
      this.read(0)
    })
    socket.on('timeout', () => this.emit('timeout'))
    socket.on('error', (error) => this.destroy(error))
    // After an orderly close, the rest must still be read.
    socket.once('close', () => (socket.readableEnded && socket.writableFinished) || this.destroy())
    // As with a socket, a reset must not crash the thread before a handler has taken over.
    this.on('error', () => undefined)
  }

  authenticate(): void {
    if (this.#isAuthenticated) return
    this.#isAuthenticated = true
    this.#openRequests.clear()
    setImmediate(() => this.#continue())
  }

  /** Calls `handle` in this connection's turn. */
  handleInTurn(request: Request, response: ServerResponse | Http2ServerResponse, handle: () => void): void {
    if (this.#isAuthenticated && !this.#handlers.length) return handle()
    let isClosed = false
    this.#openRequests.add(request)
    request.on('resume', () => this.#continue())
    response.once('close', () => {
      isClosed = true
      if (this.#openRequests.delete(request)) request.resume()
      this.#continue()
    })
    // A handler would wait for the events of a closed request until its timeouts, and retain it.
    this.#handlers.push(() => isClosed || handle())
    this.#continue()
  }

  /** Like the method of a socket. */
  setTimeout(ms: number, onTimeout?: () => void): this {
    this.#socket.setTimeout?.(ms)
    return onTimeout ? this.once('timeout', onTimeout) : this
  }

  /** Like the method of a socket. */
  destroySoon(): void {
    this.end(() => this.destroy())
  }

  override _read(): void {
    this.#wantsData = true
    this.#continue()
  }

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    this.#socket.cork()
    for (const [at, { chunk }] of chunks.entries())
      this.#socket.write(chunk, at === chunks.length - 1 ? done : undefined)
    this.#socket.uncork()
  }

  override _final(done: () => void): void {
    this.#socket.end(done)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // Any timer that one of its requests has started retains this connection.
    this.#handlers.length = 0
    this.#openRequests.clear()
    this.#socket.destroy()
    done(error)
  }

  #continue(): void {
    if (this.#isWaiting) return
    this.#isWaiting = true
    if (this.#isAuthenticated) while (this.#hasStep()) this.#step()
    else if (this.#hasStep())
      return queueAnonymousStep(this.#passedBytes < newConnectionBytes, () => {
        if (this.#hasStep()) this.#step()
        this.#isWaiting = false
        this.#continue()
      })
    this.#isWaiting = false
    // This asks for more data, and reports the end.
    if (!this.#socket.readableLength) this.#socket.read(0)
  }

  #hasStep(): boolean {
    if (this.destroyed) return false
    if (this.#handlers.length) return true
    if (!this.#wantsData || !this.#socket.readableLength) return false
    return this.#isAuthenticated || !this.#openRequests.values().some(hasUnreadBody)
  }

  #step(): void {
    if (!this.#handlers.length) this.#passData()
    // The first handler runs at once, so that the body's first chunks do not stay in memory for a whole round.
    this.#handlers.shift()?.()
  }

  #passData(): void {
    const size = this.#isAuthenticated ? undefined : Math.min(stepBytes, this.#socket.readableLength)
    const chunk = this.#socket.read(size) as Buffer
    this.#passedBytes += chunk.length
    this.#wantsData = false
    if (this.push(chunk)) this.#wantsData = true
  }
}

/** Node buffers 64 KiB of such a body. In chunks of one byte, that takes about 20 MiB. */
function hasUnreadBody(request: Request): boolean {
  const buffered = 'stream' in request ? request.stream.readableLength : 0
  return !request.readableFlowing && request.readableLength + buffered > 0
}

function copyAddresses(from: Duplex, to: Duplex): void {
  for (const key of ['remoteAddress', 'remotePort', 'localAddress', 'localPort'] as const)
    Object.defineProperty(to, key, { value: (from as Socket)[key], configurable: true })
}

/** Ends the pacing of a connection whose client has proven who it is. */
export const markAuthenticated = (socket: object): void => pacingOf(socket)?.authenticate()

/** Calls a request's handler: at once if its connection has authenticated, and otherwise in the connection's turn. */
export function handleInTurn(...args: Parameters<PacedConnection['handleInTurn']>): void {
  const [request, , handle] = args
  const connection = pacingOf(request.socket)
  if (connection) connection.handleInTurn(...args)
  else handle()
}

/** Returns a function that passes a connection to `server`, paced from the first byte of its handshake. */
export function pacedTls(server: TlsServer): (socket: Socket) => void {
  // Node does not say which connection a TLS socket belongs to, but it emits these events in that connection's context.
  const current = new AsyncLocalStorage<PacedConnection>()
  const adopt = (secure: Duplex) => {
    const connection = current.getStore()
    if (connection) copyAddresses(connection, Object.assign(secure, { [pacing]: connection }))
  }
  server.prependListener('secureConnection', adopt)
  server.prependListener('tlsClientError', (_, secure) => adopt(secure))
  return (socket) => {
    // TLS may hold unread data when this stream has ended. It destroys the stream itself.
    const connection = new PacedConnection(socket, { autoDestroy: false })
    current.run(connection, () => server.emit('connection', connection))
    // The TLS socket has copied this setting, and must be able to finish its writes.
    connection.allowHalfOpen = true
  }
}
