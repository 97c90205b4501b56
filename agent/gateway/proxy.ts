import { type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http'
import type { Duplex } from 'node:stream'
import type { Admitted } from './call.ts'
import type { Connect } from './connect.ts'
import { GatewayError } from './errors.ts'
import { headersForClient, headersForReplica, isWebSocket } from './headers.ts'
import { pipeJoined } from './pacing.ts'
import type { Upstream } from './upstream.ts'

/** A reused connection that breaks this soon was already closing. After that, the replica may have done the work. */
const staleWithinMs = 250
const upgradeHeaders = ['connection', 'Upgrade', 'upgrade', 'websocket']

/**
 * Sends a request to a replica, and streams the response to the client. Resolves when the call is over, or earlier if
 * the replica did not get the request, so that another one can be tried.
 */
export async function forward(admitted: Admitted, upstream: Upstream, connect: Connect): Promise<void> {
  const { call } = admitted
  const reused = admitted.wasReplayed ? undefined : upstream.takeIdle()
  const socket = reused ?? (await open(admitted, upstream, connect))
  if (call.isOver) return void socket?.destroy()
  if (!socket || socket.destroyed) return upstream.failed()
  const sentAt = performance.now()
  let hasAnswered = false
  if (reused) socket.once('data', () => (hasAnswered = true))
  const request = send(admitted, socket)
  return new Promise((resolve) => {
    // This cancels the replica's work. It does nothing if the connection is back in the pool.
    call.defer(() => {
      request.destroy()
      resolve()
    })
    request.once('response', (answer) => relay(admitted, answer, upstream))
    if (isWebSocket(call.request))
      request.once('upgrade', (answer, _, head) => splice(admitted, answer, head, upstream))
    request.on('error', () => undefined)
    request.once('close', () => {
      if (call.isOver || call.response.headersSent) return
      upstream.failed()
      admitted.wasReplayed = !!reused && !hasAnswered && performance.now() - sentAt < staleWithinMs
      if (admitted.wasReplayed) resolve()
      else call.fail(replicaFailed(admitted, 'closed the connection without a valid HTTP response'))
    })
  })
}

function replicaFailed({ endpoint: { id } }: Admitted, what: string): GatewayError {
  const hint = `Run \`submarine endpoint logs ${id}\` for details.`
  return new GatewayError(502, 'replica_failed', `A replica of endpoint ${id} ${what}. ${hint}`)
}

async function open({ call }: Admitted, upstream: Upstream, connect: Connect): Promise<Duplex | undefined> {
  let opening: AbortController | undefined = new AbortController()
  call.defer(() => opening?.abort())
  const socket = await upstream.open(connect, opening.signal).catch(() => undefined)
  opening = undefined
  return socket
}

function send({ call: { request, named, path }, actor, body }: Admitted, socket: Duplex): ClientRequest {
  const { method, socket: client } = request
  const headers = headersForReplica(request)
  headers.push('submarine-user', actor.name, 'x-forwarded-proto', 'encrypted' in client ? 'https' : 'http')
  if (named) headers.push('x-forwarded-prefix', `/endpoints/${named}`)
  if (isWebSocket(request)) headers.push(...upgradeHeaders)
  else headers.push('connection', 'keep-alive')
  if (body.length || method !== 'GET') headers.push('content-length', String(body.length))
  const sent = httpRequest({ method, path, headers, createConnection: () => socket })
  // Without an Agent, Node would close the connection after the response.
  sent.shouldKeepAlive = true
  return sent.end(body)
}

/** Passes the replica's status and headers on. Returns false if the call is over instead. */
function begin(
  admitted: Admitted,
  answer: IncomingMessage,
  { backend }: Upstream,
  more: string[] = [],
): boolean {
  const { call, metered } = admitted
  const { statusCode: status = 0, headers } = answer
  try {
    call.response.writeHead(status, [...headersForClient(answer, backend.revision), ...more])
  } catch {
    call.fail(replicaFailed(admitted, 'sent an invalid header'))
  }
  if (call.isOver) return false
  if (!headers['content-length'] || status === 101) call.response.flushHeaders()
  metered.response(status, headers['content-type'])
  return true
}

function relay(admitted: Admitted, answer: IncomingMessage, upstream: Upstream): void {
  const { call, metered } = admitted
  const { response } = call
  const { statusCode: status = 0 } = answer
  answer.on('error', () => call.fail(replicaFailed(admitted, 'broke off its response')))
  if (status < 200) return call.fail(replicaFailed(admitted, `sent the invalid status ${status}`))
  // On a redirect to another host, clients drop Authorization, but they send X-API-Key along.
  if (status >= 300 && status < 400 && 'location' in answer.headers && call.request.headers['x-api-key'])
    return call.fail(replicaFailed(admitted, 'sent a redirect, which could expose the header X-API-Key'))
  if (!begin(admitted, answer, upstream)) return
  answer.once('end', () => (call.status = status))
  pipeJoined(answer, response, (chunk) => metered.data(chunk))
}

/** Completes a WebSocket handshake, and connects the two sockets. */
function splice(admitted: Admitted, answer: IncomingMessage, head: Buffer, upstream: Upstream): void {
  const { call } = admitted
  const [client, socket] = [call.request.socket, answer.socket]
  call.defer(() => socket.destroy())
  if (!begin(admitted, answer, upstream, upgradeHeaders)) return
  call.status = 101
  client.write(head)
  socket.once('close', () => client.destroySoon())
  client.pipe(socket).pipe(client)
}
