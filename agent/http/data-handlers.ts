import type { dataRoutes } from '../../contract/api/routes/data.ts'
import type { Services } from '../api/index.ts'
import type { Handlers } from './call.ts'
import { attachment } from './file-handlers.ts'

export const dataHandlers = ({
  downloads,
  storageLogins,
  outputLocation,
  datasets,
}: Services): Pick<Handlers, keyof typeof dataRoutes> => ({
  'downloads.create': ({ actor, body }) => downloads.fetch(actor, body),
  'storages.login': ({ actor, params, body }) => storageLogins.login(actor, params.storage, body),
  'outputStorage.get': ({ actor, query }) => outputLocation.get(actor, query.consistency),
  'outputStorage.set': ({ actor, body }) => outputLocation.set(actor, body),
  'storages.check': ({ actor, params }) => storageLogins.check(actor, params.storage),
  'datasets.files': ({ actor, params, query }) => datasets.files(actor, params.dataset, query.path),
  'datasets.preview': ({ actor, params, query }) => datasets.preview(actor, params.dataset, query.path),
  'datasets.download': async ({ actor, params, query }) =>
    attachment(await datasets.download(actor, params.dataset, query.path)),
  'datasets.lineage': ({ actor, params, query }) =>
    datasets.lineage(actor, params.dataset, query.consistency),
})
