import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { EnvHttpProxyAgent } from 'undici'
import { type Actor, actorName, limits, ProblemError } from '../../../../contract/index.ts'
import type { ModelSource, ModelVersion } from '../../../../contract/kinds/model.ts'
import {
  defaultHub,
  type HubImport,
  type HubProgress,
  parseHubSource,
} from '../../../../contract/serving/hub.ts'
import { UserSlots } from '../../../api/access/user-slots.ts'
import type { ServiceDeps } from '../../../api/context.ts'
import { authorizePut } from '../../../api/resources.ts'
import { guarded } from '../../../net/link-local-guard.ts'
import { environmentSettingsOf } from '../../../state/kernels.ts'
import { allModels } from '../../../state/models.ts'
import { checkBeforeDownload } from '../../endpoint/hub-check.ts'
import { hubFiles } from '../inspect/files.ts'
import type { MirrorService } from '../../mirror/service.ts'
import { addVersion, contentOf } from '../register.ts'
import { type Download, sizeOf, storeFiles, type UploadServices } from './download.ts'
import { contentFromMirror } from './from-mirror.ts'
import { type HubFile, HubRepository, offlineHint } from '../../../../contract/hub/repository.ts'
import { selectFiles } from '../../../../contract/hub/selection.ts'
import { PolledJobs } from '../../../api/polled-jobs.ts'

type HubOrigin = Extract<ModelSource, { kind: 'hub' }>
type Progress = Omit<HubProgress, 'version'>

const defaults = { url: process.env['HF_ENDPOINT'] || defaultHub, retryMs: 1000, leaseMs: 120_000 }
const withoutSlash = (url: string) => url.replace(/\/$/, '')

/** Imports models from the agent's hub, or offline from the mirror. An import runs on this agent while its client repeats the request. */
export class HubImports {
  readonly #deps: ServiceDeps
  readonly #uploads: UploadServices
  readonly #mirror: MirrorService
  readonly #options: typeof defaults
  readonly #slots = new UserSlots(limits.hubImportsPerUser, 'model imports in progress on one agent')
  readonly #jobs: PolledJobs<Progress, ModelVersion>
  /** The last import of each selection of files. The next one waits for it, and then finds its files. */
  readonly #latest = new Map<string, Promise<unknown>>()

  constructor(deps: ServiceDeps, uploads: UploadServices, mirror: MirrorService, options = defaults) {
    this.#deps = deps
    this.#uploads = uploads
    this.#mirror = mirror
    this.#jobs = new PolledJobs(options.leaseMs)
    this.#options = { ...options, url: withoutSlash(options.url) }
  }

  /** Starts an import, or waits up to a second for the same one. `version` is null until it has finished. */
  async import(actor: Actor, model: string, request: HubImport): Promise<HubProgress> {
    await authorizePut(this.#deps.cluster, actor, 'model', model, request.team ?? null)
    const key = hash('sha256', JSON.stringify([actorName(actor), model, request]))
    const initial = { bytes: 0, total_bytes: 0 }
    const [progress, version] = await this.#jobs.poll(key, initial, (signal) => {
      const release = this.#slots.take(actor)
      return this.#run(actor, model, request, initial, signal).finally(release)
    })
    return { ...progress, version }
  }

  close(): void {
    this.#jobs.close()
  }

  async #run(actor: Actor, model: string, request: HubImport, progress: Progress, signal: AbortSignal) {
    const { source: text, token, hub: expected, endpoint: _, ...fields } = request
    const { url, retryMs } = this.#options
    // A site with a hub of its own keeps using it.
    if (environmentSettingsOf(this.#deps.cluster.state()).offline && url === defaultHub)
      return addVersion(
        this.#deps,
        actor,
        model,
        await contentFromMirror(this.#deps, this.#mirror, actor, request),
        fields,
      )
    if (expected !== undefined && withoutSlash(expected) !== url)
      throw new ProblemError(
        'conflict',
        `Your HF_ENDPOINT is ${expected}, but the agent uses ${URL.parse(url)?.origin}.`,
        {
          hint: `Unset HF_ENDPOINT, or ask an admin to set it for the agent. ${offlineHint}`,
        },
      )
    const { repository, revision, pattern } = parseHubSource(text)
    const dispatcher = new EnvHttpProxyAgent({ connect: guarded({}) })
    signal.addEventListener('abort', () => void dispatcher.destroy())
    const hub = new HubRepository({ url, dispatcher, retryMs }, repository, token, signal)
    const { commit, files: all, private: isGated } = await hub.list(revision)
    const { files, prefix } = selectFiles(all, repository, pattern)
    progress.total_bytes = sizeOf(files)
    // Files that are already here are given only to a user who could download them.
    await hub.checkAccess(
      commit,
      files.reduce((a, b) => (b.size > a.size ? b : a)),
    )
    const source: HubOrigin = { kind: 'hub', repository, commit, path: pattern || null }
    const download = async () => {
      const read = (file: HubFile) => hub.download(commit, file)
      await checkBeforeDownload(this.#deps.cluster, actor, request, hubFiles(files, prefix, read))
      const readFrom = (file: HubFile, start: number) => hub.downloadFrom(commit, file, start)
      const content = { files, prefix, read, readFrom, onProgress: addingUp(progress) }
      const upload = await storeFiles(this.#deps, this.#uploads, actor, content)
      return (await contentOf(this.#deps, actor, { upload })).tree
    }
    return this.#inTurn(JSON.stringify(source), async () => {
      signal.throwIfAborted()
      const tree = (await this.#storedTreeOf(source)) ?? (await download())
      return addVersion(
        this.#deps,
        actor,
        model,
        {
          tree,
          source: { ...source, ...(revision !== 'main' && { revision }) },
          is_ungated: !isGated,
          reuses_tree: true,
        },
        fields,
      )
    })
  }

  /** A version can outlive its files, because backups do not include them. */
  async #storedTreeOf(source: HubOrigin) {
    const versions = allModels(this.#deps.cluster.state()).flatMap(({ status }) => status.versions)
    // A version from the mirror never matches, because its files were not checked against the hub.
    const isSame = (other: ModelSource) =>
      isDeepStrictEqual({ ...other, revision: '' }, { ...source, revision: '' })
    const { tree } = versions.find((version) => isSame(version.source)) ?? {}
    const manifest = tree && (await this.#deps.blobs.open(tree.sha256, tree.holders).catch(() => undefined))
    manifest?.body.destroy()
    return manifest && tree
  }

  #inTurn<T>(key: string, work: () => Promise<T>): Promise<T> {
    const turn = Promise.allSettled([this.#latest.get(key)])
      .then(work)
      .finally(() => this.#latest.get(key) === turn && this.#latest.delete(key))
    this.#latest.set(key, turn)
    return turn
  }
}

/** Returns a function that adds up the progress of all files in `total`. */
function addingUp(total: Progress): Download['onProgress'] {
  const last = new Map<HubFile, { downloaded: number; replicated: number }>()
  let replicatedBytes = 0
  return (file, downloaded, replicated) => {
    total.bytes += downloaded - (last.get(file)?.downloaded ?? 0)
    replicatedBytes += replicated - (last.get(file)?.replicated ?? 0)
    last.set(file, { downloaded, replicated })
    if (total.bytes === total.total_bytes) total.replicated_bytes = replicatedBytes
  }
}
