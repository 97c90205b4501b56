import { once } from 'node:events'
import type { gatewayRoutes } from '../../contract/api/routes/gateway.ts'
import { formatJsonValues } from '../../contract/grammar/spelling.ts'
import type { CoreServices } from '../api/index.ts'
import type { GatewayListener } from '../gateway/listener.ts'
import type { EventReply, Handlers } from '../api/handlers.ts'
import type { SessionService } from '../kinds/notebook/sessions.ts'
import { entryOf } from './guard.ts'
import { gatewayPath } from './gateway-path.ts'

export function gatewayHandlers(
  services: CoreServices & { sessions: SessionService },
  listener: GatewayListener,
): Pick<Handlers, keyof typeof gatewayRoutes | 'sessions.open'> {
  return {
    'gateway.get': ({ actor, request, encrypted }) => {
      const port = encrypted ? listener.ports.tls : listener.ports.loopback
      const { origin, isForwarded, needsCa } = entryOf(request, services)
      // Any other name could be a tunnel or proxy that leads only to this port.
      const isDirect = encrypted ? services.cluster.addresses().includes(new URL(origin).host) : !isForwarded
      return {
        // The port is 0 while another process holds it.
        url: isDirect && port ? origin.replace(/\d{1,5}$/, String(port)) : new URL(gatewayPath, origin).href,
        needs_ca: needsCa,
        urls: services.gateways.urls(actor),
      }
    },
    'publicAccess.get': ({ actor, query }) => services.publicAccess.get(actor, query.consistency),
    'publicAccess.update': ({ actor, body }) => services.publicAccess.update(actor, body),
    'sessions.open': async ({ actor, params, body, credential, request }) => {
      const { row, page } = await services.sessions.open(actor, params.session, body)
      const { origin, isForwarded } = entryOf(request, services)
      return {
        url: await listener.sessions.link(row, page, credential?.token ?? '', origin),
        needs_forward: isForwarded && !services.publicAccess.hasSessionUrl(),
      }
    },
    'endpoints.invoke': ({ actor, credential, params, body: { method, path, body: json }, signal }) => {
      const id = services.gateways.callable(actor, params.endpoint)
      const body = json === undefined ? '' : formatJsonValues(json)
      const inner = { method, path, body, contentType: body && 'application/json' }
      return asEvents(listener.invoke(credential?.token ?? '', id, inner, signal))
    },
    'endpoints.upload': async ({ actor, credential, params, query, request, signal }) => {
      const id = services.gateways.callable(actor, params.endpoint)
      const inner = { method: 'POST', path: query.path, body: request.raw, contentType: query.content_type }
      const response = listener.invoke(credential?.token ?? '', id, inner, signal)
      const first = response.next()
      // A proxy may stop passing on the body once the response has begun.
      await Promise.race([first, once(request.raw, 'end').catch(() => undefined)])
      return asEvents(response, first)
    },
  }
}

function asEvents(response: AsyncGenerator<unknown>, first?: Promise<IteratorResult<unknown>>): EventReply {
  async function* events() {
    if (first) yield { data: (await first).value as unknown }
    for await (const data of response) yield { data }
  }
  return { events: events(), waitForFirst: false }
}
