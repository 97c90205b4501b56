import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2'
import { limits } from '../../contract/index.ts'
import { handleInTurn } from '../net/paced-connection.ts'

/** HTTP/1.1 and HTTP/2 requests both come here, from whatever listener. */
export type HttpHandler = (
  request: IncomingMessage | Http2ServerRequest,
  response: ServerResponse | Http2ServerResponse,
) => void

/** An HTTP/1.1 socket or an HTTP/2 session. */
interface Connection {
  readonly destroyed: boolean
  destroy(): void
  once(event: 'close', listener: () => void): unknown
}

/**
 * Limits the requests that an address keeps open, whether it has logged in or not. Over the limit, the address's busiest
 * connection is closed, so that users behind the same proxy are not refused for it.
 */
export function limitOpenRequests(handler: HttpHandler): HttpHandler {
  const byAddress = new Map<string, { open: number; connections: Map<Connection, number> }>()
  return (request, response) => {
    const connection: Connection = (request as Partial<Http2ServerRequest>).stream?.session ?? request.socket
    // Requests that were already parsed keep arriving after their connection was closed.
    if (connection.destroyed) return
    const address = request.socket.remoteAddress ?? ''
    const from = byAddress.get(address) ?? { open: 0, connections: new Map<Connection, number>() }
    const count = (one: Connection, change: number) => {
      from.open += change
      from.connections.set(one, (from.connections.get(one) ?? 0) + change)
    }
    const forget = (one: Connection) => {
      from.open -= from.connections.get(one) ?? 0
      if (from.connections.delete(one) && !from.connections.size) byAddress.delete(address)
    }
    if (!from.connections.has(connection)) connection.once('close', () => forget(connection))
    byAddress.set(address, from)
    count(connection, 1)
    response.once('close', () => from.connections.has(connection) && count(connection, -1))
    if (from.open > limits.openRequestsPerAddress) {
      const [busiest] = [...from.connections].reduce((most, one) => (one[1] > most[1] ? one : most))
      busiest.destroy()
      forget(busiest)
      if (busiest === connection) return
    }
    const inTurn = (handle: () => void) => handleInTurn(request, response, handle)
    const handle = () => handler(request, response)
    // A pipelined request waits until the responses before it are sent. Its own would otherwise pile up in memory.
    inTurn(() => {
      if (request.httpVersionMajor === 1 && !response.socket)
        (response as ServerResponse).once('socket', () => setImmediate(inTurn, handle))
      else handle()
    })
  }
}
