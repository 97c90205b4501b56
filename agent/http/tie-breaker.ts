import type { FastifyReply, FastifyRequest } from 'fastify'
import { ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { serversOf } from '../state/servers.ts'

/** These requests need neither files nor runs. They are enough to join, to log in, and to learn the servers' addresses. */
const served =
  /^(GET \/(livez|readyz|metrics|api\/v2\/(version|openapi\.json|ca\.pem|me|cluster|nodes(\/[^/?]+)?))|POST \/api\/v2\/(cluster\/join|login))(\?|$)/

/** Returns a tie-breaker's request hook. It redirects browsers to a server, and makes other clients fail over. */
export const referToServers = (cluster: Cluster) => async (request: FastifyRequest, reply: FastifyReply) => {
  if (served.test(`${request.method} ${request.url}`)) return
  const servers = serversOf(cluster.state()).sortBy(({ unreachable_since }) => !!unreachable_since)
  const origins = [...servers.values()].map(({ address }) => `https://${address}`)
  if (origins[0] && request.method === 'GET' && request.headers.accept?.includes('text/html'))
    return reply.redirect(origins[0] + request.url)
  throw new ProblemError('busy', 'This node is a tie-breaker, and does not serve this request.', {
    hint: `Use ${origins.slice(0, 3).join(' or ') || 'another node'}.`,
  })
}
