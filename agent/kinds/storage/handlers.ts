import type { Handlers } from '../../api/handlers.ts'
import type { OutputLocationService } from './outputs.ts'
import type { StorageLogins } from './service.ts'

export const storageHandlers = (storageLogins: StorageLogins, outputLocation: OutputLocationService) =>
  ({
    'storages.login': ({ actor, params, body }) => storageLogins.login(actor, params.storage, body),
    'outputStorage.get': ({ actor, query }) => outputLocation.get(actor, query.consistency),
    'outputStorage.set': ({ actor, body }) => outputLocation.set(actor, body),
    'storages.check': ({ actor, params }) => storageLogins.check(actor, params.storage),
  }) satisfies Partial<Handlers>
