// Sends a request that one thread has parsed to the HTTP server of the other.
import { type IncomingMessage, request as httpRequest, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { type Duplex, pipeline } from 'node:stream'
import { splice } from '../peers/tunnel.ts'

/** The rest of the client's connection belongs to `server`. */
export function replayUpgrade(
  { method, url, rawHeaders }: IncomingMessage,
  client: Socket,
  server: Duplex,
): void {
  const headers = rawHeaders.map((text, at) => text + (at % 2 ? '\r\n' : ': ')).join('')
  server.write(`${method} ${url} HTTP/1.1\r\n${headers}\r\n`, 'latin1')
  splice(
    client,
    server.on('error', () => client.destroy()),
  )
  server.once('close', () => client.destroySoon())
}

/** The client's connection stays here, because a proxy can use it for another host next. */
export function replayRequest(request: IncomingMessage, response: ServerResponse, server: Duplex): void {
  response.once('close', () => {
    server.destroy()
    request.unpipe().resume()
  })
  const { method, url: path } = request
  const headers = [...without(/^expect$/i, request), 'connection', 'keep-alive']
  const sent = httpRequest({ method, path, headers, createConnection: () => server }, (answer) => {
    try {
      const passed = without(/^(connection|keep-alive|transfer-encoding)$/i, answer)
      response.writeHead(answer.statusCode ?? 502, passed).flushHeaders()
      pipeline(answer, response, () => undefined)
    } catch {
      response.destroy()
    }
  })
  request.pipe(sent.on('error', () => response.headersSent || response.destroy()))
}

const without = (names: RegExp, { rawHeaders }: IncomingMessage) =>
  rawHeaders.filter((_, at) => !names.test(rawHeaders[at - (at % 2)] ?? ''))
