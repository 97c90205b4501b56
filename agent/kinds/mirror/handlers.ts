import type { Handlers } from '../../api/handlers.ts'
import type { MirrorService } from './service.ts'

export const mirrorHandlers = (mirror: MirrorService) =>
  ({
    'mirror.get': ({ actor, query }) => mirror.get(actor, query),
    'mirror.content': ({ actor, query }) => mirror.list(actor, query),
    'mirror.import': ({ actor, body }) => mirror.import(actor, body),
    'mirror.approve': ({ actor, params, body }) => mirror.approve(actor, params.import, body.approved),
    'mirror.delete': ({ actor, params }) => mirror.delete(actor, params.import),
    'mirror.report': ({ actor, body }) => mirror.report(actor, body.misses),
    'mirror.dismiss': ({ actor, query }) => mirror.dismiss(actor, query.id),
  }) satisfies Partial<Handlers>
