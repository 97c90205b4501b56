import type { backupRoutes } from '../../contract/api/routes/backups.ts'
import type { Services } from '../api/index.ts'
import type { Handlers } from './call.ts'

export const backupHandlers = ({ backups }: Services): Pick<Handlers, keyof typeof backupRoutes> => ({
  'backups.get': ({ actor, query }) => backups.get(actor, query.consistency),
  'backups.start': ({ actor, body }) => backups.start(actor, body),
  'backups.cancel': ({ actor, query }) => backups.cancel(actor, query.id),
  'backups.file': async ({ actor, body }) => {
    const file = await backups.file(actor, body)
    return { name: body.sha256, type: 'application/octet-stream', attachment: true, open: async () => file }
  },
})
