// HTTP for the CLI and the desktop app. It uses node:http, because loading undici takes longer than most commands.
import { once } from 'node:events'
import http, { type ClientRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http'
import net from 'node:net'
import { Readable } from 'node:stream'
import tls, { type ConnectionOptions, getCACertificates } from 'node:tls'
import { callbackify } from 'node:util'
import { tlsThrough } from './ssh-tunnel.ts'

export const systemCas = () => [...getCACertificates('default'), ...getCACertificates('system')]

/**
 * Returns how to verify the server at `url`. With the cluster's CA, host names are not checked: it signs only this
 * cluster's agents, and addresses change. Asking for `localhost` keeps an agent from presenting the site's certificate.
 */
export function tlsOptions(url: string, ca: string | undefined, publicOrigin: string | undefined) {
  if (publicOrigin && new URL(url).origin === new URL(publicOrigin).origin) return { ca: systemCas() }
  return ca ? { ca: [ca], servername: 'localhost', checkServerIdentity: () => undefined } : {}
}

export interface HttpRequest {
  readonly method?: string | undefined
  readonly headers?: OutgoingHttpHeaders
  readonly body?: string | Uint8Array | Blob | AsyncIterable<Uint8Array> | undefined
  /** Also aborts the response's body. */
  readonly signal?: AbortSignal | null | undefined
  /** How long an upload may stall, and then how long the response's headers may take. Default: no limit. */
  readonly timeoutMs?: number
  /** How long a new connection may take, with its TLS handshake. Default: 4 s, so that another agent is tried soon. */
  readonly connectTimeoutMs?: number
}

/** Reusable HTTP connections, direct or through SSH. It neither retries nor follows redirects. */
export class ConnectionPool {
  readonly #trust: (origin: string) => ConnectionOptions
  readonly #ssh: string | undefined
  readonly #agents = new Map<string, http.Agent>()
  readonly #sockets = new Set<net.Socket>()
  #isClosed = false

  /** `trust` says how to verify a server. `ssh` is a route, written like ProxyJump. */
  constructor(trust: (origin: string) => ConnectionOptions, ssh?: string) {
    this.#trust = trust
    this.#ssh = ssh
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Aborts all open requests, and refuses new ones. */
  close(): void {
    this.#isClosed = true
    for (const socket of this.#sockets) socket.destroy(new Error('the connection was closed'))
  }

  /** Like `request`, but with the URL and the result of the standard `fetch`. */
  async fetch(url: string, init: HttpRequest): Promise<Response> {
    const { origin, pathname, search } = new URL(url)
    return toResponse(await this.request(origin, pathname + search, init))
  }

  /**
   * Resolves when the response's headers arrive. After status 101, the response's `socket` belongs to the caller. Rejects
   * with the network's error or the signal's reason.
   */
  request(origin: string, path: string, init: HttpRequest): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      init.signal?.throwIfAborted()
      const url = new URL(origin)
      const headers = { ...init.headers, host: url.host }
      const { method, connectTimeoutMs } = init
      // Node passes unknown options on to `createConnection`.
      const options = { agent: this.#agentFor(url), method, path, headers, connectTimeoutMs }
      const request = http.request(options)
      let active: ClientRequest | IncomingMessage = request
      const fail = (error: Error) => {
        clearTimeout(timer)
        reject(error)
        active.destroy(error)
      }
      const timer = startTimeout(init.timeoutMs, fail)
      // Node warns if many requests listen to the same signal.
      const signal = AbortSignal.any(init.signal ? [init.signal] : [])
      const abort = () => fail(init.signal?.reason as Error)
      signal.addEventListener('abort', abort)
      request.once('close', () => signal.removeEventListener('abort', abort))
      // A server may refuse an upload and disconnect. Its response must stay readable.
      request.on('error', (error) => active === request && fail(error))
      request.once('response', (response) => {
        clearTimeout(timer)
        active = response
        resolve(response.once('close', () => request.writableEnded || request.destroy()))
      })
      request.once('upgrade', (response, socket, head) => {
        clearTimeout(timer)
        socket.unshift(head)
        resolve(response)
      })
      writeBody(request, init.body, () => timer?.refresh())
    })
  }

  #agentFor(url: URL): http.Agent {
    const known = this.#agents.get(url.origin)
    if (known) return known
    // The timeout closes only unused connections.
    const agent = new http.Agent({ keepAlive: true, keepAliveMsecs: 60_000, timeout: 30_000 })
    agent.createConnection = (
      options: http.ClientRequestArgs & Pick<HttpRequest, 'connectTimeoutMs'>,
      done,
    ) => {
      if (done) callbackify(() => this.#connect(url, options.connectTimeoutMs))(done)
      return undefined
    }
    this.#agents.set(url.origin, agent)
    return agent
  }

  /** Resolves once the server is verified, so that no other server receives a byte of a request. */
  async #connect(url: URL, timeoutMs = 4000): Promise<net.Socket> {
    if (this.#isClosed) throw new Error('the connection was closed')
    const socket = openSocket(url, this.#trust(url.origin), this.#ssh)
    this.#sockets.add(socket)
    const forget = () => this.#sockets.delete(socket)
    socket.on('error', forget).once('close', forget)
    // An SSH route has its own, longer timeout.
    const timer = startTimeout(this.#ssh ? undefined : timeoutMs, (error) => socket.destroy(error))
    await once(socket, socket instanceof tls.TLSSocket ? 'secureConnect' : 'connect').finally(() =>
      clearTimeout(timer),
    )
    return socket.setNoDelay().setKeepAlive(true, 60_000)
  }
}

function openSocket(url: URL, trust: ConnectionOptions, ssh: string | undefined): net.Socket {
  const host = url.hostname.replace(/[[\]]/g, '')
  const options = { ALPNProtocols: ['http/1.1'], ...(!net.isIP(host) && { servername: host }), ...trust }
  if (ssh) return tlsThrough(ssh, url, options)
  if (url.protocol === 'http:') return net.connect(Number(url.port || 80), host)
  return tls.connect(Number(url.port || 443), host, options)
}

function writeBody(request: ClientRequest, body: HttpRequest['body'], onProgress: () => void): void {
  if (body === undefined) return void request.end()
  if (typeof body === 'string' || body instanceof Uint8Array)
    return void request.setHeader('content-length', Buffer.byteLength(body)).end(body)
  if (body instanceof Blob) request.setHeader('content-length', body.size)
  // Node would send the body of a GET or DELETE without framing, and the server would read it as another request.
  if (!request.hasHeader('content-length')) request.setHeader('transfer-encoding', 'chunked')
  const source = Readable.from(body instanceof Blob ? body.stream() : body, { objectMode: false })
  request.once('close', () => source.destroy())
  source
    .on('error', (error) => request.destroy(error))
    .on('data', onProgress)
    .pipe(request)
}

const headersOf = (message: IncomingMessage) =>
  Object.entries(message.headers).map(([name, value]): [string, string] => [name, String(value)])

const batch = { bytes: 512 * 1024, ms: 100 }

/** TLS delivers 16 KiB at a time, and passing on and writing each piece takes longer than decrypting it. */
async function* batched(message: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const pieces: Buffer[] = []
  let bytes = 0
  let since = performance.now()
  for await (const piece of message) {
    pieces.push(piece)
    if ((bytes += piece.length) < batch.bytes && performance.now() - since < batch.ms) continue
    yield Buffer.concat(pieces.splice(0))
    bytes = 0
    since = performance.now()
  }
  if (bytes) yield Buffer.concat(pieces)
}

/** Converts a response without buffering it. Reading fails if no data arrives for `timeoutMs`. */
export function toResponse(message: IncomingMessage, timeoutMs?: number): Response {
  const status = message.statusCode ?? 0
  const headers = headersOf(message)
  if ([204, 205, 304].includes(status)) {
    message.resume()
    return new Response(null, { status, headers })
  }
  const isLarge = Number(message.headers['content-length']) > 16 * batch.bytes
  const chunks: AsyncIterator<Uint8Array, unknown> = isLarge
    ? batched(message)
    : message[Symbol.asyncIterator]()
  const body = new ReadableStream<Uint8Array>({
    // The timer runs only during a read, so a slow reader, such as a pager, causes no timeout.
    async pull(controller) {
      const timer = startTimeout(timeoutMs, (error) => message.destroy(error))
      const { done, value } = await chunks.next().finally(() => clearTimeout(timer))
      if (done) controller.close()
      else controller.enqueue(value)
    },
    cancel: () => void message.destroy(),
  })
  return new Response(body, { status, headers })
}

/**
 * Reads a whole JSON response. Rejects if no data arrives for `timeoutMs`.
 *
 * The first `new Response` loads Node's fetch library, which takes as long as Node's own start. Most callers use only
 * `ok`, `status`, `json` and a header, so the real Response is created when another member is used.
 */
export async function bufferJson(message: IncomingMessage, timeoutMs: number): Promise<Response> {
  const status = message.statusCode ?? 0
  const chunks: Buffer[] = []
  const timer = startTimeout(timeoutMs, (error) => message.destroy(error))
  try {
    for await (const chunk of message) {
      chunks.push(chunk as Buffer)
      timer?.refresh()
    }
  } finally {
    clearTimeout(timer)
  }
  const body = Buffer.concat(chunks)
  const json = async (): Promise<unknown> => JSON.parse(body.toString())
  const get = (name: string) => message.headers[name.toLowerCase()]?.toString() ?? null
  const headers = completedBy({ get }, () => new Headers(headersOf(message)))
  return completedBy(
    { ok: status >= 200 && status < 300, status, json, headers },
    () => new Response(body.length ? body : null, { status, headers: headersOf(message) }),
  )
}

/** Returns an object that has the `common` members at once, and calls `create` when another one is first used. */
function completedBy<T extends object>(common: Partial<NoInfer<T>>, create: () => T): T {
  let real: T | undefined
  return new Proxy(common as T, {
    get(_, key): unknown {
      // `await` reads `then`.
      if (key in common || key === 'then') return Reflect.get(common, key)
      const member: unknown = Reflect.get((real ??= create()), key)
      return typeof member === 'function' ? member.bind(real) : member
    },
  })
}

function startTimeout(ms: number | undefined, fail: (error: Error) => void): NodeJS.Timeout | undefined {
  if (ms === undefined) return undefined
  return setTimeout(
    () => fail(new DOMException(`timed out after ${Math.round(ms / 1000)} s`, 'TimeoutError')),
    ms,
  )
}

/** Returns the message of a network error. A host with several addresses fails with one error for each. */
export function reasonOf(error: unknown): string {
  if (error instanceof AggregateError) return reasonOf(error.errors[0])
  return error instanceof Error ? error.message : String(error)
}
