import type { FastifyReply, FastifyRequest } from 'fastify'
import { ProblemError } from '../../contract/index.ts'

/** These requests need neither files nor runs. They are enough to join, to log in, and to learn the servers' addresses. */
const served =
  /^(GET \/(livez|readyz|metrics|api\/v2\/(version|openapi\.json|ca\.pem|me|cluster|nodes(\/[^/?]+)?))|POST \/api\/v2\/(cluster\/join|login))(\?|$)/

/** Returns a tie-breaker's request hook. It redirects browsers to a server, and makes other clients fail over. */
export const referToServers =
  (addresses: () => string[]) => async (request: FastifyRequest, reply: FastifyReply) => {
    if (served.test(`${request.method} ${request.url}`)) return
    const origins = addresses().map((address) => `https://${address}`)
    if (origins[0] && request.method === 'GET' && request.headers.accept?.includes('text/html'))
      return reply.redirect(origins[0] + request.url)
    throw new ProblemError('busy', 'This node is a tie-breaker, and does not serve this request.', {
      hint: `Use ${origins.slice(0, 3).join(' or ') || 'another node'}.`,
    })
  }
