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

/** Milliseconds. */
export interface Patience {
  /** For the head of a request. */
  readonly head: number
  /** For a connection of HTTP/2 on which nothing is asked. */
  readonly idle: number
  /** How often connections of HTTP/1.1 are looked at. */
  readonly check: number
}
const patience: Patience = { head: 20_000, idle: 120_000, check: 5_000 }

/** Both versions of HTTP, before they have something to answer: the port opens last, the handler comes late. */
export function httpServers({ head, idle, check }: Patience = patience): {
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
  // An image may be on its way for hours: how long a body may take is for the routes to say.
  const http1 = createHttp1(
    { headersTimeout: head, requestTimeout: 0, connectionsCheckingInterval: check },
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

function endIdle(session: ServerHttp2Session, ms: number): void {
  let asked = 0
  session.on('stream', (stream) => {
    asked++
    stream.once('close', () => asked--)
  })
  session.setTimeout(ms, () => {
    if (asked === 0) session.destroy()
  })
}

export type Handler = (
  request: IncomingMessage | Http2ServerRequest,
  response: ServerResponse | Http2ServerResponse,
) => void

/** Plain HTTP for the demo: on loopback and nowhere else. */
export async function listenLoopback(
  port: number,
  handler: Handler,
): Promise<{ port: number; close(): Promise<void> }> {
  const server = createHttp1(handler)
  server.listen(port, '127.0.0.1')
  await once(server, 'listening')
  return {
    port: (server.address() as { port: number }).port,
    close: async () => {
      const closed = once(server, 'close')
      server.close()
      server.closeAllConnections()
      await closed
    },
  }
}
