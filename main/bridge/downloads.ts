import { z } from 'zod'

const id = z.string().min(1).max(300)
const name = z.string().max(1000)
const path = z.string().max(16_384)
const number = z.int().min(0).optional()

/** A directory in the cluster. `path` is "" for the root. */
const RemoteDirectory = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('outputs'), experiment: id, task: id, unsaved: number, path }),
  z.strictObject({ kind: z.literal('model'), model: id, version: id, path }),
  z.strictObject({ kind: z.literal('volume'), volume: id, conflict: number, path }),
])
export type RemoteDirectory = z.infer<typeof RemoteDirectory>

const isApi = (url: string) =>
  url.startsWith('/') && URL.parse(`https://agent${url}`)?.pathname.startsWith('/api/')

export const backupUrl = '/api/v2/cluster/backup'
/** Other POSTs are refused, because the response to a login has a token, which must not reach a file. */
const exportUrls = new Set([backupUrl, '/api/v2/run-exports'])

/** A GET, or with `json` the POST of an export. Without a name, the agent suggests one. */
const RemoteFileRequest = z
  .strictObject({
    name: name.optional(),
    url: z.string().max(50_000).refine(isApi, 'expected a path of the API'),
    accept: z.literal('text/plain').optional(),
    json: z.string().max(100_000).optional(),
  })
  .refine(({ url, json }) => json === undefined || exportUrls.has(url), 'expected the URL of an export')
export type RemoteFileRequest = z.infer<typeof RemoteFileRequest>

/** `name` is only a suggestion for the save dialog. The page cannot name a local path. */
const DownloadRequest = z.union([
  RemoteFileRequest,
  z.strictObject({ name, directory: RemoteDirectory }),
  z.strictObject({ name, content: z.instanceof(Uint8Array).refine(({ length }) => length <= 2 ** 28) }),
])
export type DownloadRequest = z.infer<typeof DownloadRequest>

/** `total` is null if the size is not known. `isWaiting` is true while the cluster is unreachable. */
const DownloadView = z.strictObject({
  id,
  name,
  bytes: z.number(),
  total: z.number().nullable(),
  isWaiting: z.boolean(),
})
export type DownloadView = z.infer<typeof DownloadView>

export const downloadChannels = {
  /** Resolves when the download has ended. `saved` is its path, or "" after a cancel or a failure, which the app shows. */
  'downloads.start': { in: DownloadRequest, out: z.strictObject({ saved: z.string() }) },
  'downloads.watch': {
    in: z.strictObject({ waitForOne: z.boolean() }),
    out: z.strictObject({ downloads: z.array(DownloadView) }),
  },
  'downloads.cancel': { in: z.strictObject({ id }), out: z.strictObject({}) },
} as const
