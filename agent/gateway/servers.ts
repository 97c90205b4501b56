// The servers behind the ports of the gateway and of sessions. They get their connections from elsewhere.
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  ServerResponse,
} from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import {
  createSecureContext,
  createServer as createTls,
  type SecureContext,
  type SecureContextOptions,
  type Server as TlsServer,
} from 'node:tls'
import { isPortForward, isUpgrade } from './headers.ts'

/** `requestTimeout` limits only how long a request takes to arrive. */
const timeouts = { headersTimeout: 20_000, requestTimeout: 300_000, keepAliveTimeout: 75_000 }
/** A busy client reuses its connection within this time. It is then told to reconnect, instead of being cut off. */
const lingerMs = 1000

/** Returns the certificate that an admin has installed for a server name, in PEM. */
export type SiteCertificate = (name: string) => Promise<{ cert: string; key: string } | undefined>

export function tlsServer(context: SecureContextOptions, site: SiteCertificate, http: HttpServer): TlsServer {
  let last: { cert: string; context: SecureContext } | undefined
  const select = async (name: string) => {
    const pem = await site(name)
    if (pem && pem.cert !== last?.cert) last = { cert: pem.cert, context: createSecureContext(pem) }
    return pem && last?.context
  }
  return createTls({
    ...context,
    SNICallback: (name, done) => void select(name).then((selected) => done(null, selected), done),
    ALPNProtocols: ['http/1.1'],
    handshakeTimeout: 10_000,
  })
    .on('secureConnection', (socket) => http.accept(socket))
    .on('tlsClientError', (_, socket) => socket.destroy())
}

/** Serves HTTP/1.1. WebSocket handshakes go to `handle` like any request, and port forwards to `forward`. */
export class HttpServer {
  readonly #http: Server
  readonly #handle: RequestListener
  readonly #pipelining = new WeakSet<Socket>()
  readonly #fromApi = new WeakSet<Duplex>()
  /** The requests that a planned stop waits for. */
  readonly #inProgress = new Set<ServerResponse>()
  #lastEndedAt = -Infinity
  #isClosing = false

  constructor(handle: RequestListener, forward: (request: IncomingMessage, socket: Socket) => void) {
    this.#handle = handle
    const options = { ...timeouts, connectionsCheckingInterval: 5000, shouldUpgradeCallback: isUpgrade }
    this.#http = createServer(options, (request, response) => this.#request(request, response))
    this.#http.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
      socket.on('error', () => undefined).unshift(head)
      // Each server that the socket passes through adds its listeners.
      socket.setMaxListeners(30)
      if (isPortForward(request)) forward(request, socket)
      else this.#upgrade(request, socket)
    })
    // Node enforces `timeouts` from this event on. The HTTP server itself never listens.
    this.#http.emit('listening')
  }

  accept(socket: Duplex, isFromApi = false): void {
    if (isFromApi) this.#fromApi.add(socket)
    this.#http.emit('connection', socket)
  }

  /** Tells clients to reconnect, and gives the requests in flight `graceMs` to finish. */
  async drain(graceMs: number, hasClients: () => boolean): Promise<void> {
    this.#isClosing = true
    for (const response of this.#inProgress) response.shouldKeepAlive = false
    const began = performance.now()
    const mayBeReused = () =>
      hasClients() && performance.now() < Math.max(began, this.#lastEndedAt) + lingerMs
    while ((this.#inProgress.size || mayBeReused()) && performance.now() < began + graceMs) await delay(20)
  }

  close(): void {
    this.#http.close()
    this.#http.closeAllConnections()
  }

  /** One request may wait behind another on a connection. More would pile up in memory. */
  #request(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request
    if (socket.destroyed) return
    if (this.#isClosing) response.shouldKeepAlive = false
    // The API's port stays open, so its requests could otherwise keep the stop waiting.
    if (response.socket && !(this.#isClosing && this.#fromApi.has(socket))) {
      this.#inProgress.add(response)
      response.once('close', () => {
        this.#inProgress.delete(response)
        this.#lastEndedAt = performance.now()
      })
    }
    if (response.socket) return this.#handle(request, response)
    if (this.#pipelining.has(socket)) return void socket.destroy()
    this.#pipelining.add(socket)
    response.once('socket', () => {
      this.#pipelining.delete(socket)
      setImmediate(() => this.#request(request, response))
    })
  }

  /** Node leaves the socket of a WebSocket handshake to us. With a response object, it takes the usual path. */
  #upgrade(request: IncomingMessage, socket: Socket): void {
    const response = new ServerResponse(request)
    try {
      response.assignSocket(socket)
    } catch {
      // The handshake was pipelined behind another request.
      return void socket.destroy()
    }
    response.shouldKeepAlive = false
    response.once('finish', () => socket.destroySoon())
    socket.once('end', () => socket.destroySoon()).on('drain', () => response.emit('drain'))
    this.#handle(request, response)
  }
}
