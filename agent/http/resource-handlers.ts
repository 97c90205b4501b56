import type { FastifyRequest } from 'fastify'
import type { Actor, resourceRoutes, Sharing } from '../../contract/index.ts'
import { type InputOf, type KindName, kinds } from '../../contract/kinds/index.ts'
import type { ReadQuery } from '../api/context.ts'
import type { PageQuery } from '../api/paging.ts'
import type { Handlers } from '../api/handlers.ts'
import type { ResourceServices } from '../api/resources.ts'
import { ifMatch } from './headers.ts'

interface Call<Body = undefined> {
  readonly actor: Actor
  readonly params: Readonly<Record<KindName, string>>
  readonly query: PageQuery & ReadQuery
  readonly body: Body
  readonly idempotencyKey: string | undefined
  readonly request: FastifyRequest
}

/** Returns the handlers of the routes that every kind of resource has. */
export function resourceHandlers(resources: ResourceServices): Pick<Handlers, keyof typeof resourceRoutes> {
  const entries = Object.values(kinds).flatMap(({ kind, plural }) => {
    const service = resources<KindName>(kind)
    const write = ({ request, idempotencyKey }: Call<unknown>) => ({
      ifVersion: ifMatch(request),
      idempotencyKey,
    })
    const handlers = {
      list: ({ actor, query }: Call) => service.list(actor, query),
      get: ({ actor, params, query }: Call) => service.get(actor, params[kind], query),
      versions: ({ actor, params, query }: Call) => service.versions(actor, params[kind], query),
      put: (call: Call<InputOf<KindName>>) =>
        service.put(call.actor, call.params[kind], call.body, write(call)),
      share: (call: Call<Sharing>) => service.share(call.actor, call.params[kind], call.body, write(call)),
      delete: (call: Call) => service.delete(call.actor, call.params[kind], write(call)),
    }
    return Object.entries(handlers).map(([verb, handler]) => [`${plural}.${verb}`, handler])
  })
  return Object.fromEntries(entries) as Handlers
}
