import type { notebookRoutes } from '../../../contract/api/routes/notebooks.ts'
import type { Services } from '../../api/index.ts'
import type { SessionGateway } from '../../gateway/sessions/gateway.ts'
import type { Handlers } from '../../api/handlers.ts'
import { attachment, inert } from '../../http/files.ts'
import { entryOf } from '../../http/guard.ts'

export const notebookHandlers = (
  { notebooks, sessions, workspace, tensorBoards, eventFiles, publicAccess, cluster }: Services,
  gateway: SessionGateway,
): Pick<Handlers, keyof typeof notebookRoutes> => ({
  'notebooks.content': async ({ actor, params }) =>
    attachment(await notebooks.content(actor, params.notebook)),
  'sessions.list': ({ actor, query }) => sessions.list(actor, query.consistency),
  'sessions.create': ({ actor, body }) => sessions.create(actor, body),
  'sessions.get': ({ actor, params, query }) => sessions.get(actor, params.session, query.consistency),
  'sessions.open': async ({ actor, params, body, credential, request }) => {
    const { row, page } = await sessions.open(actor, params.session, body.notebook)
    const { origin, isForwarded } = entryOf(request, { publicAccess, cluster })
    return {
      url: await gateway.link(row, page, credential?.token ?? '', origin),
      needs_forward: isForwarded && !publicAccess.hasSessionUrl(),
    }
  },
  'tensorboards.create': ({ actor, body }) => tensorBoards.create(actor, body),
  'workspace.event_files': ({ actor }) => eventFiles.list(actor),
  'workspace.event_file': async ({ actor, query }) => {
    const content = await eventFiles.read(actor, query)
    return { ...inert, name: 'events', open: async () => content }
  },
  'workspace.list': ({ actor }) => workspace.list(actor),
  'workspace.read': ({ actor, query }) => attachment(workspace.read(actor, query.path)),
  'workspace.save': ({ actor, query, request }) => workspace.save(actor, query.path, request.raw),
  'workspace.move': ({ actor, body }) => workspace.move(actor, body),
  'workspace.idle': ({ actor, body }) => workspace.idle(actor, body.stops_in_seconds),
})
