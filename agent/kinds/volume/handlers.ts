import { attachment, type Handlers } from '../../api/handlers.ts'
import type { VolumeService } from './service.ts'

export const volumeHandlers = (volumes: VolumeService) =>
  ({
    'volumes.files': ({ actor, params, query }) => volumes.files(actor, params.volume, query),
    'volumes.download': async ({ actor, params, query }) =>
      attachment(await volumes.download(actor, params.volume, query)),
    'volumes.delete_conflict': ({ actor, params }) =>
      volumes.deleteConflict(actor, params.volume, params.conflict),
  }) satisfies Partial<Handlers>
