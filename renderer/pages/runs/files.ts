import { type Client, urlOf } from '../../../contract/api/client.ts'
import { routes } from '../../../contract/api/routes.ts'
import type { FileSource } from '../../ui/files/source.ts'

export const fileUrl = (run: string, path: string): string =>
  urlOf(routes['runs.download'], { params: { run }, query: { path } })

/** Returns the files of a run or of a logged model for the file browser. */
export const runFiles = (api: Pick<Client, 'call'>, run: string): FileSource => ({
  list: (path, page) =>
    api.call('runs.files', { params: { run }, query: { path: path || undefined, ...page } }),
  fileUrl: ({ path }) => fileUrl(run, path),
})
