import { createServer, type Server } from 'node:http'
import { connect, createServer as createHttp2Server, type Http2Server } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { Writable } from 'node:stream'
import type { ServiceDeps } from '../../api/context.ts'
import { World } from '../../api/testing/world.ts'
import { createHandlers } from '../../compose/handlers.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { closedGateway } from '../../gateway/testing/closed.ts'
import { createLog } from '../log.ts'
import { createHttp, type HttpDeps } from '../server.ts'

/** An agent's HTTP/1.1 and HTTP/2 servers on loopback, backed by test doubles. */
export interface Served {
  readonly world: World
  readonly services: Services
  readonly origin: string
  readonly host: string
  readonly h2: string
  readonly logged: string[]
  fetch(path: string, init?: RequestInit): Promise<Response>
  /** Puts a new, empty cluster behind /api/v2. That is several times faster than starting another server. */
  reset(): Promise<void>
  close(): Promise<void>
}

export interface ServeOptions {
  readonly nodes?: number
  readonly http?: Partial<HttpDeps>
  readonly services?: Partial<ServiceDeps>
}

async function createBackend(options: ServeOptions) {
  const world = await World.create(options.nodes)
  const services = createServices(world.deps(world.cluster, options.services))
  const gateway = options.http?.gateway ?? closedGateway(world.cluster, services)
  return { world, services, gateway, handlers: createHandlers(services, gateway) }
}

export async function serve(options: ServeOptions = {}): Promise<Served> {
  let backend = await createBackend(options)
  // The server holds these copies, so that `reset` can replace their content.
  const services = { ...backend.services }
  const handlers = { ...backend.handlers }
  const logged: string[] = []
  const lines = new Writable({
    write(chunk: Buffer, _encoding, done) {
      logged.push(chunk.toString())
      done()
    },
  })
  const http = await createHttp({
    services,
    handlers,
    gateway: backend.gateway,
    log: createLog('debug', lines),
    hosts: ['lab.example:7460'],
    consoleFolder: '/nonexistent',
    ...options.http,
  })
  const server = createServer(http.handler)
  const server2 = createHttp2Server(http.handler)
  const [port, port2] = await Promise.all([listen(server), listen(server2)])
  const origin = `http://127.0.0.1:${port}`
  return {
    get world() {
      return backend.world
    },
    services,
    origin,
    host: `127.0.0.1:${port}`,
    h2: `http://127.0.0.1:${port2}`,
    logged,
    fetch: (path, init) => fetch(`${origin}${path}`, init),
    async reset() {
      await services.close()
      await backend.world.close()
      backend = await createBackend(options)
      Object.assign(services, backend.services)
      Object.assign(handlers, backend.handlers)
      logged.length = 0
    },
    async close() {
      await services.close()
      server.closeAllConnections()
      await Promise.all([
        http.close(),
        new Promise((resolve) => server.close(resolve)),
        new Promise((resolve) => server2.close(resolve)),
        backend.world.close(),
      ])
    },
  }
}

async function listen(server: Server | Http2Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return (server.address() as AddressInfo).port
}

/** Sends one request over HTTP/2 without TLS. */
export async function fetch2(
  origin: string,
  path: string,
  headers: Record<string, string> = {},
  body?: string,
): Promise<{ status: number; headers: Record<string, unknown>; text: string }> {
  const session = connect(origin)
  try {
    return await new Promise((resolve, reject) => {
      const stream = session.request({ ':path': path, ...headers }, { endStream: body === undefined })
      let responseHeaders: Record<string, unknown> = {}
      let text = ''
      session.on('error', reject)
      stream.on('response', (received) => (responseHeaders = received))
      stream.on('data', (chunk: Buffer) => (text += chunk.toString()))
      stream.on('error', reject)
      stream.on('end', () =>
        resolve({ status: Number(responseHeaders[':status']), headers: responseHeaders, text }),
      )
      if (body !== undefined) stream.end(body)
    })
  } finally {
    session.close()
  }
}
