import { attachment, type Handlers } from '../../api/handlers.ts'
import type { VolumeService } from './service.ts'

export const volumeHandlers = (volumes: VolumeService) =>
  ({
    'volumes.files': ({ actor, params, query }) => volumes.files(actor, params.volume, query),
    'volumes.download': async ({ actor, params, query }) =>
      attachment(await volumes.download(actor, params.volume, query)),
    'volumes.delete_conflict': ({ actor, params }) =>
      volumes.deleteConflict(actor, params.volume, params.conflict),
    'volumeStorage.get': ({ actor, query }) => volumes.storage(actor, query),
    'volumeStorage.set': ({ actor, body }) => volumes.setStorage(actor, body),
  }) satisfies Partial<Handlers>
