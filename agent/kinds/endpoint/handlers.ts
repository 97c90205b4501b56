import type { createUsage } from '../../api/cluster/usage.ts'
import type { Handlers } from '../../api/handlers.ts'
import type { createServingRuntimes } from './runtimes.ts'
import type { EndpointService } from './service.ts'

export const endpointHandlers = (
  endpoints: EndpointService,
  servingRuntimes: ReturnType<typeof createServingRuntimes>,
  usage: ReturnType<typeof createUsage>,
) =>
  ({
    'endpoints.stats': ({ actor, params }) => usage.stats(actor, params.endpoint),
    'endpoints.edit': ({ actor, params, body }) =>
      endpoints.change(actor, params.endpoint, { type: 'endpoint.edit', patch: body }),
    'endpoints.rollback': ({ actor, params, body }) =>
      endpoints.change(actor, params.endpoint, { type: 'endpoint.rollback', ...body }),
    'endpoints.restart': ({ actor, params }) =>
      endpoints.change(actor, params.endpoint, { type: 'endpoint.restart' }),
    'servingRuntimes.list': ({ actor, query }) => servingRuntimes.list(actor, query),
    'servingRuntimes.get': ({ actor, params, query }) => servingRuntimes.get(actor, params.runtime, query),
    'servingRuntimes.put': ({ actor, params, body }) => servingRuntimes.put(actor, params.runtime, body),
    'servingRuntimes.delete': ({ actor, params }) => servingRuntimes.delete(actor, params.runtime),
  }) satisfies Partial<Handlers>
