import { z } from 'zod'
import { line } from '../../grammar/text.ts'
import { consistency, type Route } from '../route.ts'
import { PublicAccess, PublicAccessChange } from '../../cluster/public-access.ts'

export const GatewayUrls = z
  .object({
    url: z.string().describe('The gateway of the agent that was asked, under the host name of the request.'),
    urls: z.array(z.string()).describe('The gateways of all nodes.'),
    needs_ca: z.boolean().describe("Whether clients of `url` must trust the cluster's CA."),
  })
  .meta({ id: 'GatewayUrls' })
export type GatewayUrls = z.output<typeof GatewayUrls>

export const Invocation = z
  .strictObject({
    method: z.enum(['GET', 'POST', 'PUT', 'PATCH', 'DELETE']).default('POST'),
    path: line(2000)
      .regex(/^\/[!-~]*$/, 'expected a path such as /invocations')
      .describe("The path on the endpoint's server."),
    body: z.unknown().optional().describe('Any JSON value. It is sent as application/json.'),
  })
  .meta({ id: 'Invocation' })
export type Invocation = z.output<typeof Invocation>

const UploadQuery = z.object({
  path: Invocation.shape.path,
  content_type: line(200)
    .regex(/^[ -~]+$/, 'expected a media type')
    .describe("The body's type, for the endpoint's server."),
})

/** One `response` event comes first, also for an error such as 503. The body follows as `text` events. */
export const InvocationEvent = z
  .discriminatedUnion('type', [
    z.object({ type: z.literal('response'), status: z.int(), content_type: z.string().nullable() }),
    z.object({ type: z.literal('text'), text: z.string() }),
  ])
  .meta({ id: 'InvocationEvent' })
export type InvocationEvent = z.output<typeof InvocationEvent>

export const gatewayRoutes = {
  'gateway.get': { method: 'GET', path: '/gateway', summary: 'Get the base URLs under which endpoints are called', access: 'self:read', status: 200, reply: GatewayUrls, problems: [] },
  'endpoints.invoke': { method: 'POST', path: '/endpoints/{endpoint}/invoke', summary: 'Send a request to an endpoint, and stream its response as server-sent events', access: 'endpoint:call', body: Invocation, status: 200, reply: InvocationEvent, stream: 'events', problems: ['not_found', 'node_unreachable'] },
  'endpoints.upload': { method: 'POST', path: '/endpoints/{endpoint}/upload', summary: 'Post a body of any type to an endpoint, and stream its response as server-sent events', access: 'endpoint:call', upload: 'bytes', query: UploadQuery, status: 200, reply: InvocationEvent, stream: 'events', problems: ['not_found', 'node_unreachable'] },
  'publicAccess.get': { method: 'GET', path: '/public-access', summary: "Get the cluster's public URLs and TLS certificate", access: 'cluster:admin', query: z.object(consistency), status: 200, reply: PublicAccess, problems: [] },
  'publicAccess.update': { method: 'PATCH', path: '/public-access', summary: "Change the cluster's public URLs or TLS certificate", access: 'cluster:admin', body: PublicAccessChange, status: 200, reply: PublicAccess, problems: ['conflict', 'node_unreachable', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
