import { hash } from 'node:crypto'
import pMap from 'p-map'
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
import { environmentSettingsOf } from '../../../state/images/kernels.ts'
import { checkBeforeDownload } from '../../endpoint/hub-check.ts'
import { hubFiles } from '../inspect/files.ts'
import type { MirrorService } from '../../mirror/service.ts'
import { addVersion, contentOfUpload } from '../register.ts'
import { sizeOf, storeFiles, type UploadServices } from './download.ts'
import { contentFromMirror } from './from-mirror.ts'
import { type HubFile, HubRepository, offlineHint } from '../../../../contract/hub/repository.ts'
import { selectFiles } from '../../../../contract/hub/selection.ts'
import { PolledJobs } from '../../../api/polled-jobs.ts'
import type { HubVersion } from '../../../state/resources/hub-models.ts'
import { importsOf, preferringStored } from './earlier-imports.ts'
import { ImportProgress } from './progress.ts'
import { ModelVersionFields } from '../../../../contract/kinds/model.ts'

type HubOrigin = Extract<ModelSource, { kind: 'hub' }>

const defaults = { url: process.env['HF_ENDPOINT'] || defaultHub, retryMs: 1000, leaseMs: 120_000 }
/** A download without data for this long continues on a new connection. */
const stalledMs = 60_000
const dryRunMs = 45_000
const withoutSlash = (url: string) => url.replace(/\/$/, '')

/**
 * Files that are already here are given only to a user who could download them. A gated repository has public files, such
 * as its card, and a pull request can make one of them the largest.
 */
async function checkAccess(hub: HubRepository, commit: string, files: readonly HubFile[], isGated: boolean) {
  const checked = files.toSorted((a, b) => b.size - a.size).slice(0, isGated ? limits.hubFiles : 1)
  await pMap(checked, (file) => hub.checkAccess(commit, file), { concurrency: 4 })
}

/** Imports models from the agent's hub, or offline from the mirror. An import runs on this agent while its client repeats the request. */
export class HubImports {
  readonly #deps: ServiceDeps
  readonly #uploads: UploadServices
  readonly #mirror: MirrorService
  readonly #options: typeof defaults
  readonly #slots = new UserSlots(limits.hubImportsPerUser, 'model imports in progress on one agent')
  /** A form checks while its user types, which must not block the import itself. */
  readonly #dryRuns = new UserSlots(
    2 * limits.hubImportsPerUser,
    'checks of a model in progress on one agent',
  )
  readonly #jobs: PolledJobs<ImportProgress, ModelVersion>
  /** The last import of each selection of files. The next one waits for it, and then finds its files. */
  readonly #latest = new Map<string, { turn: Promise<unknown>; progress: ImportProgress }>()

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
    if (request.dry_run) return this.#dryRun(actor, request)
    const key = hash('sha256', JSON.stringify([actorName(actor), model, request]))
    const initial = new ImportProgress()
    const [progress, version] = await this.#jobs.poll(key, initial, (signal) => {
      const release = this.#slots.take(actor)
      return this.#run(actor, model, request, initial, signal).finally(release)
    })
    return { ...progress.view(), version }
  }

  close(): void {
    this.#jobs.close()
  }

  /** A site with a hub of its own keeps using it. */
  get #usesMirror(): boolean {
    return !!environmentSettingsOf(this.#deps.cluster.state()).offline && this.#options.url === defaultHub
  }

  #open(
    { source, token, hub: expected }: HubImport,
    signal: AbortSignal,
    onRateLimit: ImportProgress['onRateLimit'],
  ): HubRepository {
    const { url, retryMs } = this.#options
    if (expected !== undefined && withoutSlash(expected) !== url)
      throw new ProblemError(
        'conflict',
        `Your HF_ENDPOINT is ${expected}, but the agent uses ${URL.parse(url)?.origin}.`,
        {
          hint: `Unset HF_ENDPOINT, or ask an admin to set it for the agent. ${offlineHint}`,
        },
      )
    const { repository } = parseHubSource(source)
    const dispatcher = new EnvHttpProxyAgent({ connect: guarded({}), bodyTimeout: stalledMs })
    signal.addEventListener('abort', () => void dispatcher.destroy())
    return new HubRepository({ url, dispatcher, retryMs, onRateLimit }, repository, token, signal)
  }

  async #dryRun(actor: Actor, request: HubImport): Promise<HubProgress> {
    if (this.#usesMirror) return { bytes: 0, total_bytes: 0, version: null }
    const release = this.#dryRuns.take(actor)
    const ended = new AbortController()
    try {
      const hub = this.#open(
        request,
        AbortSignal.any([ended.signal, AbortSignal.timeout(dryRunMs)]),
        () => undefined,
      )
      const { repository, revision, pattern } = parseHubSource(request.source)
      const { commit, files: all, private: isGated } = await hub.list(revision)
      const { files, prefix } = selectFiles(all, repository, pattern)
      if (isGated) await checkAccess(hub, commit, files, false)
      const small = hubFiles(files, prefix, (file) => hub.download(commit, file))
      const fit = await checkBeforeDownload(this.#deps.cluster, actor, request, small)
      return { bytes: 0, total_bytes: sizeOf(files), version: null, ...(fit && { fit }) }
    } finally {
      ended.abort()
      release()
    }
  }

  async #run(actor: Actor, model: string, request: HubImport, progress: ImportProgress, signal: AbortSignal) {
    const fields = ModelVersionFields.strip().parse(request)
    if (this.#usesMirror) {
      using lease = this.#deps.blobs.lease()
      const content = await contentFromMirror({ ...this.#deps, lease }, this.#mirror, actor, request)
      return await addVersion(this.#deps, actor, model, content, fields)
    }
    const { repository, revision, pattern } = parseHubSource(request.source)
    const hub = this.#open(request, signal, progress.onRateLimit)
    const { commit, files: all, private: isGated } = await hub.list(revision)
    const { files, prefix } = selectFiles(all, repository, pattern)
    progress.totalBytes = sizeOf(files)
    const source: HubOrigin = { kind: 'hub', repository, commit, path: pattern || null }
    const names = await hub.names(revision)
    const earlier = () => importsOf(this.#deps.cluster.state(), [repository, ...names])
    await checkAccess(hub, commit, files, isGated || earlier().some((one) => !one.is_ungated))
    const download = async () => {
      const read = (file: HubFile) => hub.download(commit, file)
      await checkBeforeDownload(this.#deps.cluster, actor, request, hubFiles(files, prefix, read))
      const readFrom = await preferringStored(this.#deps, earlier(), (file, start) =>
        hub.downloadFrom(commit, file, start),
      )
      const content = { files, prefix, read, readFrom, onProgress: progress.onProgress }
      const upload = await storeFiles(this.#deps, this.#uploads, actor, content)
      return (await contentOfUpload(this.#deps, actor, upload)).tree
    }
    return this.#inTurn(JSON.stringify([names[0], commit, pattern]), progress, async () => {
      signal.throwIfAborted()
      // Old imports have fewer files for some sources, such as no projector.
      const complete = earlier().filter(({ tree }) => tree.bytes === progress.totalBytes)
      const tree = (await this.#storedTreeOf(source, complete)) ?? (await download())
      return addVersion(
        this.#deps,
        actor,
        model,
        {
          tree,
          source: { ...source, ...(revision !== 'main' && { revision }) },
          hub: { names, prefix },
          is_ungated: !isGated,
          reuses_tree: true,
        },
        fields,
      )
    })
  }

  /** A version can outlive its files, because backups do not include them. */
  async #storedTreeOf({ commit, path }: HubOrigin, earlier: readonly HubVersion[]) {
    const { tree } = earlier.find(({ source }) => source.commit === commit && source.path === path) ?? {}
    const manifest = tree && (await this.#deps.blobs.open(tree.sha256, tree.holders).catch(() => undefined))
    manifest?.body.destroy()
    return manifest && tree
  }

  #inTurn<T>(key: string, progress: ImportProgress, work: () => Promise<T>): Promise<T> {
    const before = this.#latest.get(key)
    progress.waitsFor = before?.progress
    const turn = Promise.allSettled([before?.turn])
      .then(() => {
        progress.waitsFor = undefined
        return work()
      })
      .finally(() => this.#latest.get(key)?.progress === progress && this.#latest.delete(key))
    this.#latest.set(key, { turn, progress })
    return turn
  }
}
