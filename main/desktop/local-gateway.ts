// A loopback address for the cluster's endpoints. It adds TLS and failover, but no credentials: callers send an API key.
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { ProblemError } from '../../contract/api/problem.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import type { CurrentCluster, Login } from './current-cluster.ts'
import { listenOnLoopback } from './loopback.ts'

export function gatewayHandlers(cluster: CurrentCluster): HandlersOf<'gateway'> {
  const origins = new WeakMap<Login, Promise<string>>()
  return {
    'gateway.listen': async () => {
      const login = cluster.login()
      const origin = origins.get(login) ?? listen(login)
      origins.set(login, origin)
      return { url: await origin }
    },
  }
}

function listen(login: Login): Promise<string> {
  const server = createServer((request, response) => {
    forward(login, request, response).catch((error: Error) => {
      if (response.headersSent) return void response.destroy()
      response.writeHead(error instanceof ProblemError ? error.status : 502, {
        'content-type': 'application/json',
      })
      response.end(JSON.stringify({ error: { message: error.message } }))
    })
  })
  return listenOnLoopback(server, login.ended)
}

const hopByHop = /^(host|connection|keep-alive|transfer-encoding|upgrade|expect)$/
const endToEnd = (headers: IncomingHttpHeaders) =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !hopByHop.test(name)))

async function forward({ transport }: Login, request: IncomingMessage, response: ServerResponse) {
  const { method = 'GET', headers } = request
  // After DNS rebinding, a page sends its own name as the host.
  if (
    !/^(127\.0\.0\.1|localhost):\d+$/.test(headers.host ?? '') ||
    headers.origin ||
    headers['sec-fetch-site']
  )
    throw new ProblemError('forbidden', 'This address accepts only programs on this computer, not web pages.')
  const closed = new AbortController()
  response.once('close', () => closed.abort())
  const origin = await transport.findAgent(closed.signal)
  // There is no timeout, because a cold start or a long completion can take minutes.
  const answer = await transport.pool.request(origin, `/gateway${request.url}`, {
    method,
    headers: endToEnd(headers),
    body: headers['content-length'] || headers['transfer-encoding'] ? request : undefined,
    signal: closed.signal,
  })
  response.writeHead(answer.statusCode ?? 502, endToEnd(answer.headers)).flushHeaders()
  await pipeline(answer, response)
}
