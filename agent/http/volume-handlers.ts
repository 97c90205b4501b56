import type { volumeRoutes } from '../../contract/api/routes/volumes.ts'
import type { Services } from '../api/index.ts'
import type { Handlers } from './call.ts'
import { attachment } from './file-handlers.ts'

export const volumeHandlers = ({ volumes }: Services): Pick<Handlers, keyof typeof volumeRoutes> => ({
  'volumes.files': ({ actor, params, query }) => volumes.files(actor, params.volume, query),
  'volumes.download': async ({ actor, params, query }) =>
    attachment(await volumes.download(actor, params.volume, query)),
  'volumes.delete_conflict': ({ actor, params }) =>
    volumes.deleteConflict(actor, params.volume, params.conflict),
  'volumeStorage.get': ({ actor, query }) => volumes.storage(actor, query),
  'volumeStorage.set': ({ actor, body }) => volumes.setStorage(actor, body),
})
