import { Readable } from 'node:stream'
import type { runRoutes } from '../../contract/api/routes/runs.ts'
import type { Services } from '../api/index.ts'
import type { Handlers } from './call.ts'
import { attachment } from './file-handlers.ts'

export const runHandlers = ({
  runs,
  runQueries,
  runFiles,
}: Services): Pick<Handlers, keyof typeof runRoutes> => ({
  'projects.keys': ({ actor, params }) => runQueries.keys(actor, params.project),
  'runs.counts': ({ actor }) => runQueries.counts(actor),
  'runs.search': ({ actor, body }) => runQueries.search(actor, body),
  'runs.series': ({ actor, body }) => runQueries.series(actor, body),
  'runs.create': ({ actor, body, idempotencyKey }) => runs.create(actor, body, idempotencyKey),
  'runs.get': ({ actor, params }) => runs.get(actor, params.run),
  'runs.edit': ({ actor, params, body }) => runs.edit(actor, params.run, body),
  'runs.purge': ({ actor, params }) => runs.purge(actor, params.run),
  'runs.log': ({ actor, params, body }) => runs.log(actor, params.run, body),
  'runs.export': async ({ actor, params, query }) => {
    const lines = await runQueries.csv(actor, params.run, query.key)
    const open = async () => Readable.from(lines, { objectMode: false })
    return { name: 'metrics.csv', type: 'text/csv', attachment: true, open }
  },
  'runs.files': ({ actor, params, query }) => runFiles.browse(actor, params.run, query),
  'runs.download': async ({ actor, params, query }) =>
    attachment(await runFiles.download(actor, params.run, query.path)),
  'runs.upload': ({ actor, params, query, request }) =>
    runFiles.upload(actor, params.run, query.path, request.raw),
})
