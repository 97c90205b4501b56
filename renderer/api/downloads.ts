// Has the cluster fetch URLs ahead of a submission, which would do the same without progress and within one request.
import type { Client } from '../../contract/api/client.ts'
import type { Code, FetchRequest } from '../../contract/data/sources.ts'
import type { ExperimentSpec } from '../../contract/workload/spec.ts'

interface Progress {
  /** Stops polling. The agent then cancels the download. */
  readonly signal?: AbortSignal
  readonly onBytes?: (total: number) => void
}

/** Resolves to the pinned code, or to the `upload` of an artifact. Throws ProblemError. */
export async function download(
  api: Client,
  body: FetchRequest,
  { signal, onBytes }: Progress,
): Promise<Code> {
  onBytes?.(0)
  for (;;) {
    // The agent holds each request for up to a second.
    const { bytes, code } = await api.call('downloads.create', { body, ...(signal && { signal }) })
    if (code) return code
    onBytes?.(bytes)
  }
}

/** Fetches the URLs of a spec that are not pinned yet, and returns the fields that pin them. Throws ProblemError. */
export async function downloadsOf(api: Client, spec: ExperimentSpec, progress: Progress) {
  const storages = spec.storages?.map(({ storage }) => storage)
  const code =
    spec.code && !spec.code.upload && (await download(api, { code: spec.code, storages }, progress))
  const artifacts = []
  for (const one of spec.localize_artifacts ?? []) {
    const { upload } = one.upload ? one : await download(api, { artifact: one.url, storages }, progress)
    artifacts.push({ ...one, upload })
  }
  return { ...(code && { code }), ...(artifacts.length > 0 && { localize_artifacts: artifacts }) }
}

/** The fields that the cluster records when it fetches code. With `upload`, it does not look at the URL again. */
export const pinFields = ['upload', 'git', 'sha256', 'directory']

export const unpinned = (code: Code): Code =>
  code.upload ? Object.fromEntries(Object.entries(code).filter(([key]) => !pinFields.includes(key))) : code
