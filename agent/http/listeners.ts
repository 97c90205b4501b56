import {
  createServer as createHttp1,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http'
import {
  createServer as createHttp2,
  type Http2ServerRequest,
  type Http2ServerResponse,
  type ServerHttp2Session,
} from 'node:http2'
import { once } from 'node:events'
import { createServer as createTcp } from 'node:net'
import { isUpgrade } from '../gateway/headers.ts'
import { isForGateway, type upgradeToGateway } from './gateway-path.ts'
import { PacedConnection } from '../net/paced-connection.ts'

/** HTTP timeouts, in milliseconds. */
export interface Patience {
  /** The timeout for request headers. */
  readonly head: number
  /** The timeout for an idle HTTP/2 connection. */
  readonly idle: number
  /** The interval between checks of HTTP/1.1 connections. */
  readonly check: number
}
const timeouts: Patience = { head: 20_000, idle: 120_000, check: 5_000 }

/** Whether a request comes from the helper of a remote task. */
export const isFromHelper = ({ url, headers }: IncomingMessage): boolean =>
  url === '/remote/v1' && headers.upgrade === 'submarine-helper'

const shouldUpgradeCallback = (request: IncomingMessage) => isForGateway(request) && isUpgrade(request)

/** Creates the HTTP/1.1 and HTTP/2 servers. The handler is attached later, before the port opens. */
export function httpServers({ head, idle, check }: Patience = timeouts): {
  http1: Server
  http2: ReturnType<typeof createHttp2>
  readonly handle: (handler: Handler) => void
  readonly close: () => void
} {
  let handler: Handler | undefined
  const answer: Handler = (request, response) => {
    if (handler) return handler(request, response)
    response.statusCode = 503
    response.end()
  }
  // An image upload can take hours, so the routes set their own body timeouts.
  const http1 = createHttp1(
    {
      headersTimeout: head,
      requestTimeout: 0,
      connectionsCheckingInterval: check,
      shouldUpgradeCallback: (request) => isFromHelper(request) || shouldUpgradeCallback(request),
    },
    answer,
  )
  const http2 = createHttp2({ settings: { maxConcurrentStreams: 256 } }, answer)
  http2.on('session', (session) => endIdle(session, idle))
  return {
    http1,
    http2,
    handle: (given) => (handler = given),
    close: () => {
      http1.closeAllConnections()
      http1.close()
      http2.close()
    },
  }
}

/** The timer of `session.setTimeout` would retain a closed session until it fires, so reconnecting would fill the memory. */
function endIdle(session: ServerHttp2Session, ms: number): void {
  let openStreams = 0
  const timer = setTimeout(() => openStreams || session.destroy(), ms).unref()
  session.once('close', () => clearTimeout(timer))
  session.on('stream', (stream) => {
    openStreams++
    stream.once('close', () => {
      openStreams--
      if (!session.destroyed) timer.refresh()
    })
  })
}

export type Handler = (
  request: IncomingMessage | Http2ServerRequest,
  response: ServerResponse | Http2ServerResponse,
) => void

/** Serves plain HTTP on the loopback interface only, for the demo. */
export async function listenLoopback(
  port: number,
  handler: Handler,
  upgrade: ReturnType<typeof upgradeToGateway>,
): Promise<{ port: number; close(): Promise<void> }> {
  const http = createHttp1({ shouldUpgradeCallback }, handler).on('upgrade', upgrade)
  const server = createTcp({ allowHalfOpen: true, noDelay: true }, (socket) =>
    http.emit('connection', new PacedConnection(socket)),
  )
  server.listen(port, '127.0.0.1')
  await once(server, 'listening')
  // Node enforces its timeouts from this event on. The HTTP server itself never listens.
  http.emit('listening')
  return {
    port: (server.address() as { port: number }).port,
    close: async () => {
      const closed = once(server, 'close')
      server.close()
      http.close()
      http.closeAllConnections()
      await closed
    },
  }
}
