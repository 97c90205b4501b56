import { type IncomingMessage, request as httpRequest, type ServerResponse } from 'node:http'
import { type Duplex, pipeline } from 'node:stream'
import { headersForPage, headersForReplica, isWebSocket } from '../headers.ts'

const upgrade = ['connection', 'Upgrade', 'upgrade', 'websocket']

/** Streams one request to a session and its response back. Rejects if the session sends no valid response. */
export function relay(
  request: IncomingMessage,
  response: ServerResponse,
  socket: Duplex,
  own: string[],
  { path = request.url, headersOf = headersForPage } = {},
): Promise<void> {
  const { method, headers: given } = request
  const framing = ['content-length', 'transfer-encoding'].flatMap((name) =>
    given[name] ? [name, String(given[name])] : [],
  )
  const headers = [...headersForReplica(request), ...own, ...(isWebSocket(request) ? upgrade : framing)]
  return new Promise((resolve, reject) => {
    const sent = httpRequest({ method, path, headers, createConnection: () => socket })
    const begin = (answer: IncomingMessage, more: string[], pipe: () => void) => {
      try {
        response.writeHead(answer.statusCode ?? 0, [...headersOf(answer), ...more]).flushHeaders()
        resolve(pipe())
      } catch (cause) {
        reject(new Error('invalid response', { cause }))
      }
    }
    sent.on('error', reject).once('close', () => reject(new Error('no response')))
    sent.once('response', (answer) =>
      (answer.statusCode ?? 0) < 200
        ? sent.destroy()
        : begin(answer, [], () => pipeline(answer, response, () => undefined)),
    )
    if (!isWebSocket(request)) return void request.pipe(sent)
    sent.end().once('upgrade', (answer, _, head) =>
      begin(answer, upgrade, () => {
        request.socket.write(head)
        pipeline(request.socket, socket, request.socket, () => undefined)
      }),
    )
  })
}
