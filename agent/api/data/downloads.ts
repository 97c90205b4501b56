// Fetches code and `localize_artifacts` into trees, so that all tasks and attempts get the same files.
import { hash } from 'node:crypto'
import { lstat } from 'node:fs/promises'
import {
  type Actor,
  actorName,
  invalidSpecField,
  limits,
  ProblemError,
  type WorkloadSpec,
} from '../../../contract/index.ts'
import { Code, type FetchProgress, type FetchRequest } from '../../../contract/data/sources.ts'
import { isBelowUrl, locationOf } from '../../../contract/data/url.ts'
import { loginOf, sourceOf } from '../../sandbox/sources.ts'
import { loginFor, storageFor } from '../../state/storage/storages.ts'
import { authorize, mayUseUpload } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { PolledJobs } from '../polled-jobs.ts'
import { findResource } from '../resources.ts'
import { storeDirectory } from './store-tree.ts'
import { localizedName } from '../../sandbox/protocol.ts'
import { namedStorage } from './named-storage.ts'
import { sessionLimitsOf } from '../access/actors.ts'

interface Download {
  readonly deps: ServiceDeps
  readonly actor: Actor
  /** The storages that the spec names. */
  readonly storages: readonly string[]
  readonly signal: AbortSignal
  readonly onBytes?: (total: number) => void
}

const downloadMs = 2 * 3600_000

/** Serves clients that fetch before they submit, in order to show progress. */
export class DownloadService {
  readonly #deps: ServiceDeps
  readonly #jobs = new PolledJobs<{ bytes: number }, Code>()

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  async fetch(actor: Actor, request: FetchRequest): Promise<FetchProgress> {
    authorize(actor, 'experiment:create')
    const progress = { bytes: 0 }
    const run = async (cancelled: AbortSignal) => {
      using limit = timeLimit()
      const { storages = [], code, artifact = '' } = request
      const onBytes = (total: number) => (progress.bytes = total)
      const signal = AbortSignal.any([cancelled, limit.signal])
      const download = { deps: this.#deps, actor, storages, signal, onBytes }
      return code ? await fetchCode(download, code) : { upload: await localize(download, artifact) }
    }
    const [{ bytes }, code] = await this.#jobs.poll(
      hash('sha256', JSON.stringify([actorName(actor), sessionLimitsOf(actor), request])),
      progress,
      run,
    )
    return { bytes, code }
  }

  close(): void {
    this.#jobs.close()
  }
}

/** Fetches what a spec names by URL and does not have as an upload yet. Throws ProblemError. */
export async function withDownloads(
  deps: ServiceDeps,
  actor: Actor,
  spec: WorkloadSpec,
): Promise<WorkloadSpec> {
  if (!spec.localize_artifacts && (!spec.code || spec.code.upload)) return spec
  using limit = timeLimit()
  const download = {
    deps,
    actor,
    storages: spec.storages?.map(({ storage }) => storage) ?? [],
    signal: limit.signal,
  }
  const code = spec.code && (await fetchCode(download, spec.code))
  const localized = []
  for (const [at, { upload, ...artifact }] of (spec.localize_artifacts ?? []).entries()) {
    if (upload && !(await isOwnTree(deps, actor, upload)))
      throw invalidSpecField(
        `/localize_artifacts/${at}/upload`,
        `the download of ${artifact.url} was not found among your uploads`,
      )
    localized.push({ ...artifact, upload: upload ?? (await localize(download, artifact.url)) })
  }
  return { ...spec, ...(code && { code }), ...(localized.length && { localize_artifacts: localized }) }
}

export async function isOwnTree({ cluster }: ServiceDeps, actor: Actor, sha256: string): Promise<boolean> {
  await cluster.barrier()
  return !!cluster.state().blobs.get(sha256)?.tree && (await mayUseUpload(cluster, actor, sha256))
}

function timeLimit(): Disposable & { signal: AbortSignal } {
  const limit = new AbortController()
  const problem = new ProblemError('source_failed', 'The download did not finish within 2 hours.')
  const timer = setTimeout(() => limit.abort(problem), downloadMs).unref()
  return { signal: limit.signal, [Symbol.dispose]: () => clearTimeout(timer) }
}

async function fetchCode(download: Download, code: Code): Promise<Code> {
  const { deps, actor, signal, onBytes } = download
  const { url, ref, sha256 } = code
  if (code.upload || !url) return code
  await deps.cluster.barrier()
  const reader = deps.sandboxes.readerFor(actor)
  const named = code.secret ? findResource(actor, reader.state, 'secret', code.secret) : undefined
  if (named?.spec.url && !isBelowUrl(url, named.spec.url))
    throw new ProblemError('invalid_spec', `The secret ${named.id} is only for ${named.spec.url}.`, {
      hint: 'Choose another secret.',
    })
  if (code.sync_mode !== 'git')
    return deps.sandboxes.download(
      actor,
      'extract',
      { source: await locate(download, url, named), sha256 },
      {
        signal,
        onBytes,
        take: async (found, content) =>
          checked({
            ...code,
            sha256: found.sha256,
            directory: found.directory,
            upload: await store(download, content),
          }),
      },
    )
  const login = await loginOf(reader, named ?? loginFor(reader.state, reader.user, url))
  return deps.sandboxes.download(
    actor,
    'git',
    { url, ref, login },
    {
      signal,
      onBytes,
      async take({ commit, branch, directory, seconds }, content) {
        const upload = await store(download, content, Math.min(Math.abs(seconds) || 0, 2 ** 32) * 1e6)
        return checked({
          ...code,
          upload,
          directory,
          git: { commit, ...(branch && { branch }), dirty: false },
        })
      },
    },
  )
}

/** The program's output is untrusted. A directory with an unusual name is only not made the working directory. */
const checked = ({ directory, ...code }: Code): Code =>
  Code.safeParse({ ...code, directory }).data ?? Code.parse(code)

async function localize(download: Download, url: string): Promise<string> {
  const { deps, actor, signal, onBytes } = download
  await deps.cluster.barrier()
  const input = {
    source: await locate(download, url),
    maxBytes: limits.fetchBytes,
    maxFiles: limits.fetchFiles,
    name: localizedName,
  }
  return deps.sandboxes.download(actor, 'download', input, {
    signal,
    onBytes,
    take: (_, content) => store(download, content),
  })
}

function locate({ deps, actor, storages }: Download, url: string, secret?: Parameters<typeof sourceOf>[3]) {
  const reader = deps.sandboxes.readerFor(actor)
  const named = storages.map((ref) => namedStorage(actor, reader.state, ref))
  const isDirect = ['http', 'path'].includes(locationOf(url).type)
  return sourceOf(
    reader,
    url,
    isDirect ? undefined : storageFor(reader.state, reader.user, url, named),
    secret,
  )
}

async function store({ deps, actor, signal }: Download, content: string, mtime_us?: number): Promise<string> {
  // A symlink would lead the agent to the host's files.
  if (!(await lstat(content)).isDirectory())
    throw new ProblemError('source_failed', 'The download is not a directory.')
  return (await storeDirectory(deps, actor, content, { signal, mtime_us })).sha256
}
