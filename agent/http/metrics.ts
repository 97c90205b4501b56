import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { ProblemError } from '../../contract/index.ts'
import type { Answered } from '../monitoring/monitor.ts'
import { contentTypes, expose, formatFor } from '../monitoring/exposition.ts'
import type { CoreServices } from '../api/index.ts'
import { credentialOf } from './login-cookie.ts'
import { markAuthenticated } from '../net/paced-connection.ts'

/** Serves Prometheus metrics at /metrics, to a bearer token or a logged-in user. */
export function serveMetrics(app: FastifyInstance, { account, monitoring }: CoreServices): void {
  app.get('/metrics', async (request, reply) => {
    const credential = credentialOf(request)
    if (!credential)
      throw new ProblemError('unauthenticated', undefined, {
        hint: 'Configure Prometheus with a token from `submarine cluster monitor-token`. See /docs/admin/monitoring in the console.',
      })
    const actor = await account.actorOf(credential.token)
    markAuthenticated(request.raw.socket)
    const format = formatFor(request.headers.accept)
    const text = expose(monitoring.metrics(actor), format)
    return reply.header('cache-control', 'no-store').type(contentTypes[format]).send(text)
  })
}

/** Reports each finished request by route pattern, because URLs contain IDs and have unbounded cardinality. */
export function meterRequests(app: FastifyInstance, answered: (request: Answered) => void): void {
  const record = (request: FastifyRequest, reply: FastifyReply, isStream: boolean) =>
    answered({
      method: request.method,
      route: request.routeOptions.url ?? 'other',
      status: reply.statusCode,
      seconds: reply.elapsedTime / 1000,
      isStream,
    })
  const isStream = ({ routeOptions }: FastifyRequest) => routeOptions.config.isStream ?? false
  // Most streams end with a client disconnect, which does not trigger `onResponse`.
  app.addHook('onRequest', async (request, reply) => {
    if (isStream(request)) reply.raw.once('close', () => record(request, reply, true))
  })
  app.addHook('onResponse', async (request, reply) => {
    if (!isStream(request)) record(request, reply, false)
  })
}
