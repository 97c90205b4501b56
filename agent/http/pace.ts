import type { Http2Stream } from 'node:http2'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { ProblemError } from '../../contract/index.ts'

/** The time allowed for a JSON body, in ms. It is enough for 4 MiB on a very slow link. */
export const usualBodyMs = 60_000

/**
 * Limits how long a JSON body may take to arrive. Bodies are read before authentication, so anyone could otherwise hold
 * requests open. File uploads are authorized first and have no time limit.
 */
export function limitBodies(app: FastifyInstance, ms: number): void {
  app.addHook('onRequest', async (request, reply) => {
    if (request.raw.complete || request.routeOptions.config.route?.upload) return
    const timer = setTimeout(() => refuse(request, reply), ms).unref()
    const end = () => clearTimeout(timer)
    request.raw.once('end', end).once('close', end)
  })
  // Disconnect a client that keeps sending after it has had time to read the response.
  app.addHook('onResponse', async ({ raw }) => {
    if (!raw.complete) setTimeout(() => hangUp(raw), 1000).unref()
  })
}

function hangUp(raw: FastifyRequest['raw'] & { stream?: Http2Stream }): void {
  if (raw.complete) return
  if (raw.stream) raw.stream.close()
  else raw.destroy()
}

function refuse(request: FastifyRequest, reply: FastifyReply): void {
  if (request.raw.complete || reply.sent) return
  void reply.send(new ProblemError('too_slow'))
}
