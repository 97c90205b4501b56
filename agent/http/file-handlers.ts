import type { fileRoutes } from '../../contract/index.ts'
import type { Services } from '../api/index.ts'
import type { Download } from '../api/tree-files.ts'
import type { Handlers } from './call.ts'
import type { FileReply } from './files.ts'

/** Files from tasks are always attachments, so that they cannot run in the console's origin. */
export const inert = { type: 'application/octet-stream', attachment: true }

export const attachment = (download: Download): FileReply => ({ ...download, ...inert })

export function fileHandlers({ artifacts, blobs }: Services): Pick<Handlers, keyof typeof fileRoutes> {
  return {
    'experiments.artifacts': ({ actor, params, query }) => artifacts.list(actor, params.experiment, query),
    'experiments.artifact': async ({ actor, params, query }) =>
      attachment(await artifacts.file(actor, params.experiment, params.task, params.path, query.sha256)),
    'experiments.artifact_batch': async ({ actor, params, body }) => {
      const files = await artifacts.batch(actor, params.experiment, body.task, body.files)
      return { ...inert, name: 'batch', open: async () => files }
    },
    'experiments.archive': async ({ actor, params, query }) =>
      attachment(await artifacts.archive(actor, params.experiment, query)),
    'experiments.code_diff': async ({ actor, params }) =>
      attachment(await artifacts.codeDiff(actor, params.experiment)),
    'blobs.create': ({ actor, query, request }) =>
      blobs.create(actor, request.raw, { ...query, bytes: Number(request.headers['content-length'] ?? 0) }),
    'blobs.missing': async ({ actor, body }) => ({ sha256s: await blobs.missing(actor, body.sha256s) }),
    'trees.create': ({ actor, request }) => blobs.createTree(actor, request.raw),
  }
}
