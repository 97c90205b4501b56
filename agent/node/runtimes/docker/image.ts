import type Docker from 'dockerode'
import { formatImage, normalImage, parseImage, ProblemError } from '../../../../contract/index.ts'
import { ended } from '../../../../contract/messages/format.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { archOf, bytesOf, idsOf, imageToRun } from '../../../state/images/queries.ts'
import type { ImageManifest, ImageRow, State } from '../../../state/state.ts'
import { refuseLinkLocal } from '../../../external-storage/network.ts'
import type { DigestNow } from './images/digest-now.ts'
import type { PulledImages } from './images/pulled.ts'
import type { Pulls } from './images/pulls.ts'
import type { LoopbackRegistry } from './images/registry.ts'
import type { Upstream } from './images/upstream.ts'
import { StartFailure } from '../../attempt/runtime.ts'
import { type DockerEngine, gone, messageOf, statusOf } from '../../host/docker-engine.ts'
import { flushImages } from './flush.ts'
import { pull, PullError } from './pull.ts'
import { layersDirectory } from './layer.ts'
import { pullWithinSpace } from './pull-space.ts'

export interface ImagesOptions {
  readonly engine: DockerEngine
  /** Without a cluster, as in engine tests, images are pulled directly from their registries. */
  readonly cluster?: {
    readonly state: () => State
    readonly registry: Pick<LoopbackRegistry, 'host' | 'credentials' | 'problemSince'>
    readonly upstream: Upstream
    readonly pulls: Pulls
    readonly brought: PulledImages
    readonly digestNow: DigestNow
  }
  /** How long a pull may make no progress, in ms. */
  readonly idleMs?: number
}

/** The bytes pulled so far, and the total of the layers that are known. */
export interface PullProgress {
  readonly bytes: number
  readonly total: number | null
}

/** A pull in progress and its waiters. */
interface Running {
  readonly done: Promise<string>
  readonly stop: AbortController
  readonly listeners: Set<(progress: PullProgress) => void>
  waiting: number
}

export interface EnsureOptions {
  readonly signal?: AbortSignal | undefined
  /** Called when a pull begins, and as it progresses. */
  readonly onPull?: ((progress: PullProgress) => void) | undefined
  /** Allows the tag's last digest during an outage of its registry, and is called if that is used. */
  readonly warn?: ((warning: Message) => Promise<void>) | undefined
  /** Pulls the tag again even if the engine already has it. */
  readonly anew?: boolean
}

/** Where an image comes from, and how the engine is asked for it. */
interface Source {
  readonly kind: 'cluster' | 'registry'
  readonly reference: string
  readonly credentials?: { username: string; password: string; serveraddress: string }
  readonly total?: number
}

/** Ensures that images are on this host's engine. Concurrent requests for an image share one pull. */
export class EngineImages {
  readonly #options: ImagesOptions
  readonly #running = new Map<string, Running>()
  #isRecovered = false
  /** The IDs of the images that were requested other than by a prefetch. */
  readonly #used = new Set<string>()
  readonly #prefetching: string[] = []
  #dropping: Promise<unknown> | undefined

  constructor(options: ImagesOptions) {
    this.#options = options
  }

  /**
   * Pulls the image if needed, and returns its ID. The cluster's image takes precedence over a local one of the same
   * name, so that the name runs the same image on every node. Throws StartFailure `image_missing`.
   */
  async ensure(name: string, options: EnsureOptions = {}): Promise<string> {
    const dropping = this.#dropping
    await dropping
    const joins = this.#prefetching.includes(name)
    const id = await this.#ensure(name, options).catch((error: unknown) => {
      // The failure of a prefetch must not fail a task.
      if (!joins || options.signal?.aborted) throw error
      return this.#ensure(name, options)
    })
    this.#used.add(id)
    return dropping === this.#dropping ? id : this.ensure(name, options)
  }

  /** Like `ensure`, for a task that may never start here. `drop` removes the image, and may be called while `isUnused`. */
  async prefetch(name: string, options: EnsureOptions) {
    const docker = await this.#options.engine.client()
    const before = new Set((await docker.listImages()).map(({ Id }) => Id))
    this.#prefetching.push(name)
    const id = await this.#ensure(name, options).finally(() =>
      this.#prefetching.splice(this.#prefetching.indexOf(name), 1),
    )
    return {
      isUnused: () => !before.has(id) && !this.#used.has(id),
      drop: async () => void (await (this.#dropping = Promise.allSettled([this.#dropping, this.remove(id)]))),
    }
  }

  async #ensure(name: string, options: EnsureOptions): Promise<string> {
    const docker = await this.#options.engine.client()
    if (!this.#isRecovered) await this.#options.cluster?.brought.recover((torn) => removeTorn(docker, torn))
    this.#isRecovered = true
    const row = this.#row(name)
    const present = await this.#present(docker, name, row)
    const isMutableTag = !row && parseImage(name)?.tag !== undefined && !name.includes('@')
    if (present && !(options.anew && isMutableTag)) return present
    const untagged = isMutableTag && !options.anew && (await this.#untagged(docker, name, options))
    if (untagged) return untagged
    const fetched = this.#shared(row?.digest ?? normalImage(name), options, (signal, progress) =>
      this.#fetchImage(docker, name, signal, progress),
    )
    return present ? fetched.catch((error: unknown) => this.#useLocalImage(name, present, error)) : fetched
  }

  /** Finds a tag's image if it was pulled by its digest, as for a package build. That needs no pull. */
  async #untagged(docker: Docker, name: string, { warn }: EnsureOptions): Promise<string | undefined> {
    let warning: Message | undefined
    const digest = await this.#options.cluster?.digestNow(name, warn && ((text) => (warning = text)))
    const id = await withDigest(docker, digest)
    if (id) await (warning ? warn?.(warning) : tag(docker, id, [name]))
    return id
  }

  /** After a failed pull, uses the local image if it may have been built here: it names no registry and was not pulled. */
  #useLocalImage(name: string, id: string, error: unknown): string {
    if (!(error instanceof StartFailure)) throw error
    const isFromHub = this.#options.cluster?.brought.of(id) === 'registry'
    if (parseImage(name)?.registry === undefined && !isFromHub) return id
    const why = messageOf(error.cause ?? error)
      .trim()
      .replace(/\.$/, '')
    throw new StartFailure(
      'image_not_renewed',
      message('image.not_updated', { image: name, cause: why }),
      error,
    )
  }

  /** Removes one name, or all names if given an ID. An image that a container uses is not removed. */
  async remove(name: string): Promise<void> {
    const docker = await this.#options.engine.client()
    const row = this.#row(name)
    const found = row ? await firstOf(idsOf(row), (id) => inspect(docker, id)) : await inspect(docker, name)
    if (!found) return
    const tags = tagsOf(found)
    const isMeant = name.startsWith('sha256:')
      ? () => true
      : (tag: string) => normalImage(tag) === normalImage(name)
    const names = [...tags, ...(found.RepoDigests ?? [])].filter(isMeant)
    const loopback = (found.RepoDigests ?? []).filter((one) => /^127\.0\.0\.1:\d+\/upstream\//.test(one))
    if (tags.length && tags.every(isMeant)) names.push(...loopback)
    // An image with several names cannot be removed by ID. Names that were not requested stay.
    for (const one of names.length || tags.length ? names : [found.Id])
      await docker.getImage(one).remove().catch(gone)
  }

  #row(name: string): ImageRow | undefined {
    const { cluster } = this.#options
    return cluster && imageToRun(cluster.state(), name)
  }

  /** Returns the name under which a pull is shown to users. */
  #called(name: string): string {
    const normal = normalImage(name)
    const row = this.#row(name)
    return row && !row.names.includes(normal) ? (row.names[0] ?? row.digest) : normal
  }

  async #present(docker: Docker, name: string, row: ImageRow | undefined): Promise<string | undefined> {
    // Without a tag, the engine would also read a name such as "cafe" as the prefix of any image's id.
    const found = await inspect(docker, name.startsWith('sha256:') ? name : normalImage(name))
    if (!row) return found?.Id ?? (await withDigest(docker, parseImage(name)?.digest))
    const ids = idsOf(forThisHost(row))
    if (found && ids.includes(found.Id)) return found.Id
    const other = await firstOf(ids, (id) => inspect(docker, id))
    if (other) await tag(docker, other.Id, row.names)
    return other?.Id
  }

  /** Shares one pull among concurrent callers. It is aborted when the last caller leaves. */
  async #shared(
    key: string,
    { signal, onPull }: EnsureOptions,
    fetchImage: (signal: AbortSignal, progress: (progress: PullProgress) => void) => Promise<string>,
  ): Promise<string> {
    let running = this.#running.get(key)
    if (!running) {
      const stop = new AbortController()
      const listeners: Running['listeners'] = new Set()
      const reportProgress = (progress: PullProgress) => listeners.forEach((listener) => listener(progress))
      const done = fetchImage(stop.signal, reportProgress).finally(() => this.#running.delete(key))
      done.catch(() => undefined)
      this.#running.set(key, (running = { stop, listeners, waiting: 0, done }))
    }
    if (onPull) running.listeners.add(onPull)
    onPull?.({ bytes: 0, total: null })
    const mine = running
    mine.waiting++
    const left = new Promise<never>((_, reject) => {
      signal?.addEventListener('abort', () => reject(signal.reason as Error), { once: true })
      if (signal?.aborted) reject(signal.reason as Error)
    })
    try {
      return await Promise.race([mine.done, left])
    } finally {
      if (onPull) mine.listeners.delete(onPull)
      if (--mine.waiting === 0) {
        if (this.#running.get(key) === mine) this.#running.delete(key)
        mine.stop.abort(new Error('the image is no longer needed'))
      }
    }
  }

  async #fetchImage(
    docker: Docker,
    name: string,
    signal: AbortSignal,
    onProgress: (progress: PullProgress) => void,
  ): Promise<string> {
    const { cluster, engine, idleMs } = this.#options
    const begun = performance.now()
    const figures = cluster?.pulls.begin(this.#called(name))
    const progress = (now: PullProgress) => {
      figures?.report(now.bytes, now.total)
      onProgress(now)
    }
    try {
      const { source, row } = await this.#source(name, signal)
      const before = cluster ? (await docker.listImages()).map(({ Id }) => Id) : []
      const timing = idleMs === undefined ? {} : { idleMs }
      const pullToDisk = async () => {
        await pullWithinSpace(docker, await layersDirectory(await engine.facts()), (full) =>
          pull(docker, source.reference, {
            ...source,
            ...timing,
            signal: AbortSignal.any([signal, full]),
            progress,
          }),
        )
        await flushImages(docker)
      }
      // An image that the host already has may exist nowhere else, so a crash must not remove it.
      const isNew = cluster && !(await inspect(docker, source.reference))
      await (isNew ? cluster.brought.during(source.reference, pullToDisk) : pullToDisk())
      const id = await this.#pulled(docker, name, source, row)
      // An image that was already on the host is not recorded as ours, even if it was pulled again.
      if (!before.includes(id)) await cluster?.brought.add(id, source.kind)
      return id
    } catch (error) {
      signal.throwIfAborted()
      throw failureOf(name, error, cluster?.registry.problemSince(begun))
    } finally {
      figures?.end()
    }
  }

  /** Prefers the cluster's copy, then a configured registry, then a direct pull by the engine. */
  async #source(name: string, signal: AbortSignal): Promise<{ source: Source; row?: ImageRow }> {
    const { cluster } = this.#options
    const row = this.#row(name)
    const parsed = parseImage(name)
    if (!cluster) return { source: { kind: 'registry', reference: name } }
    const { host, credentials } = cluster.registry
    if (row) {
      // Given an index, Docker 29 also fetches its attestations, which an import does not store.
      const manifest = manifestForThisHost(row)
      if (!manifest) throw missing(name, message('image.wrong_platform'))
      const reference = `${host}/cluster/${parsed?.repository ?? 'image'}@${manifest.digest}`
      const total = bytesOf({ ...row, manifests: [manifest] })
      return { source: { kind: 'cluster', reference, credentials, total }, row }
    }
    const at = parsed && cluster.upstream.path(parsed)
    if (!parsed || !at) {
      await refuseLinkLocal(parsed?.registry)
      return { source: { kind: 'registry', reference: name } }
    }
    const digest = parsed.digest ?? (await cluster.upstream.digestOf(parsed, signal))
    return { source: { kind: 'registry', reference: `${host}/${at}@${digest}`, credentials } }
  }

  /** Verifies a pulled image and returns its ID. Replaces the loopback registry's reference with the real names. */
  async #pulled(docker: Docker, name: string, source: Source, row: ImageRow | undefined): Promise<string> {
    const found = await inspect(docker, source.reference)
    // A pull can succeed although the registry has no image for this host's architecture.
    if (!found) throw missing(name, message('image.wrong_platform'))
    if (row && !idsOf(row).includes(found.Id)) throw missing(name, message('image.wrong_content'))
    if (source.credentials) {
      await tag(docker, found.Id, [...new Set([...(row?.names ?? []), name])])
      const named = tagsOf(await inspect(docker, found.Id))
      // Without the containerd image store, only this reference lets a pinned job find the image.
      const holdsDigest = !row && !source.reference.endsWith(found.Id)
      if (named.length && !holdsDigest) await docker.getImage(source.reference).remove().catch(gone)
    }
    return found.Id
  }
}

/** Converts errors caused by the image to StartFailure. Others may be transient, and are returned unchanged. */
function failureOf(name: string, error: unknown, behind: string | undefined): unknown {
  if (error instanceof StartFailure) return error
  if (error instanceof ProblemError && error.code !== 'node_unreachable')
    return missing(name, `${ended(error.message)} ${error.hint}`, error)
  // No response means that the engine itself is down.
  if (statusOf(error) === undefined && !(error instanceof PullError)) return error
  return missing(name, behind ? `${messageOf(error).trim()} (${behind})` : messageOf(error), error)
}

function missing(image: string, why: string | Message, cause?: unknown): StartFailure {
  return new StartFailure(
    'image_missing',
    message('start.image_missing', { image, cause: typeof why === 'string' ? why.trim() : why }),
    cause,
  )
}

/** Matches only the digest, because an image from the loopback registry has a different repository name. */
async function withDigest(docker: Docker, digest: string | undefined): Promise<string | undefined> {
  if (digest === undefined) return undefined
  const isMeant = ({ Id, RepoDigests }: Docker.ImageInfo) =>
    Id === digest || RepoDigests?.some((name) => name.endsWith(`@${digest}`))
  return (await docker.listImages()).find(isMeant)?.Id
}

/** Returns an image's tags. Engines also list `<none>` there, and the containerd image store lists `NAME@DIGEST`. */
export const tagsOf = (image: { RepoTags?: string[] | undefined } | undefined): string[] =>
  (image?.RepoTags ?? []).filter((name) => !/[<@]/.test(name))

/** The next task pulls the image again. Throws only if the engine does not respond. */
async function removeTorn(docker: Docker, reference: string): Promise<void> {
  await docker
    .getImage(reference)
    .remove({ force: true })
    .catch((error: unknown) => {
      if (statusOf(error) === undefined) throw error
    })
}

const inspect = (docker: Docker, name: string) => docker.getImage(name).inspect().catch(gone)

async function firstOf<T, R>(
  items: readonly T[],
  lookUp: (item: T) => Promise<R | undefined>,
): Promise<R | undefined> {
  for (const item of items) {
    const found = await lookUp(item)
    if (found !== undefined) return found
  }
}

async function tag(docker: Docker, id: string, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const parsed = parseImage(name)
    // NAME:TAG@DIGEST selects content by digest. Tagging it would let any user repoint NAME:TAG on this host.
    if (parsed?.tag === undefined || parsed.digest !== undefined) continue
    const { tag: text, ...rest } = parsed
    await docker.getImage(id).tag({ repo: formatImage(rest), tag: text })
  }
}

/** Returns the manifest to pull. Of several variants, such as amd64 and amd64/v3, every CPU runs the lowest. */
function manifestForThisHost(row: ImageRow): ImageManifest | undefined {
  // The engine may be able to emulate the only platform of an image without an index.
  const usable = row.manifests.filter((one) => isNative(one) || one.digest === row.digest)
  return usable.toSorted((a, b) => (a.variant ?? '').localeCompare(b.variant ?? ''))[0]
}

const isNative = (manifest: ImageManifest) =>
  archOf({ manifests: [manifest] }).image_arch?.some((arch) => arch === process.arch)

/** Drops the manifests for other architectures, which the engine may have because a user pulled them by digest. */
function forThisHost(row: ImageRow): ImageRow {
  const native = row.manifests.filter(isNative)
  return native.length ? { ...row, manifests: native } : row
}
