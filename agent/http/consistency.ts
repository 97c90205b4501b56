import type { FastifyReply, FastifyRequest } from 'fastify'
import { failedWith, ProblemError, type Route } from '../../contract/index.ts'
import type { Credential } from '../api/handlers.ts'
import type { CoreServices } from '../api/index.ts'
import { allowStale } from '../api/stale-reads.ts'

interface Exchange {
  readonly request: FastifyRequest
  readonly reply: FastifyReply
  readonly query: Record<string, unknown>
  readonly credential: Credential | undefined
}

const staleHint = 'To read this agent’s own state instead, send the header `Submarine-Allow-Stale: 1`.'

/** Whether a route only reads, or enters a task that already runs. */
const changesNothing = ({ method, access }: Route) =>
  method === 'GET' || access === 'experiment:exec' || (method === 'POST' && access.endsWith(':read'))

/** Runs a handler with the consistency that its request accepts, and marks a response that may be stale. */
export async function withConsistency(
  { cluster }: CoreServices,
  route: Route,
  { request, reply, query, credential }: Exchange,
  handle: () => unknown,
): Promise<unknown> {
  const mark = (consistency: 'local' | 'stale') =>
    void reply
      .header('submarine-age', cluster.copyAge() ?? 'unknown')
      .header('submarine-consistency', consistency)
      .header('submarine-applied-index', cluster.appliedIndex())
  if (query.consistency === 'local') {
    mark('local')
    return handle()
  }
  // The console's download links cannot send a header.
  const isLink = credential?.from === 'cookie' && route.stream === 'bytes'
  const isAllowed = changesNothing(route) && (request.headers['submarine-allow-stale'] === '1' || isLink)
  // Some routes, such as those for logs, have no barrier.
  if (changesNothing(route) && !cluster.hasLeader()) mark('stale')
  try {
    return await (isAllowed ? allowStale(() => mark('stale'), handle) : handle())
  } catch (error) {
    if (!failedWith(error, 'no_leader')) throw error
    // This tells a client whether this is a short election, which is worth waiting for.
    reply
      .header('submarine-outage-seconds', cluster.copyAge() ?? Math.floor(process.uptime()))
      .removeHeader('submarine-consistency')
    if (isAllowed || route.method !== 'GET') throw error
    const { message, hint } = error
    throw new ProblemError('no_leader', message, { hint: `${hint} ${staleHint}`, cause: error })
  }
}
