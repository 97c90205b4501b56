import { isDeepStrictEqual } from 'node:util'
import type Docker from 'dockerode'
import type { Logger } from 'pino'
import { normalImage } from '../../../../../contract/index.ts'
import type { Cluster } from '../../../../cluster-interface/cluster.ts'
import type { EngineImage } from '../../../../state/state.ts'
import { isInRegistry, usesContainerd } from '../containerd.ts'
import { type DockerEngine, gone } from '../../../host/docker-engine.ts'
import { idleImage } from '../idle-image.ts'
import { tagsOf } from '../image.ts'
import type { PulledImages } from './pulled.ts'
import { period } from '../../../../time/time-scale.ts'
import { cudaOf } from '../../../../state/images/image-cuda.ts'

export interface ImageReporterOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'propose'>
  readonly engine: DockerEngine
  readonly brought: PulledImages
  readonly log: Pick<Logger, 'debug'>
  readonly now?: () => number
}

/** The maximum number of images to report. The oldest are left out. */
const mostImages = 1000

type Kind = Pick<EngineImage, 'os' | 'architecture' | 'cuda'>

/** Reports the images on this host's engine to the cluster whenever they change. */
export class ImageReporter {
  readonly #options: ImageReporterOptions
  readonly #kinds = new Map<string, Kind>()
  #timer: NodeJS.Timeout | undefined
  #checking: Promise<void> = Promise.resolve()

  constructor(options: ImageReporterOptions) {
    this.#options = options
  }

  start(): void {
    this.#timer = setInterval(() => void this.check(), period(15_000))
    void this.check()
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await this.#checking
  }

  /** Lists the images and reports any change. Never throws, and checks never run concurrently. */
  check(): Promise<void> {
    this.#checking = this.#checking
      .then(() => this.#check())
      // The engine is down or there is no leader. The next check retries.
      .catch((err: unknown) => this.#options.log.debug({ err }, "failed to report the node's images"))
    return this.#checking
  }

  async #check(): Promise<void> {
    const { cluster, engine, brought } = this.#options
    const docker = await engine.client()
    const all = await docker.listImages()
    const listed = all.filter(({ RepoTags }) => !RepoTags?.includes(idleImage))
    const before = cluster.state().engineImages.get(cluster.self.node)?.images ?? []
    const since = new Map(before.map((image) => [image.id, image.since]))
    const images: EngineImage[] = []
    for (const info of listed.toSorted((a, b) => b.Created - a.Created).slice(0, mostImages)) {
      const kind = await this.#kindOf(docker, info.Id)
      if (!kind) continue
      const names = tagsOf(info).map(normalImage)
      const first = since.get(info.Id) ?? new Date((this.#options.now ?? Date.now)()).toISOString()
      const digests = (info.RepoDigests ?? []).map((name) => name.slice(name.indexOf('@') + 1))
      const others = [...new Set(digests)].filter(
        (digest) => digest.startsWith('sha256:') && digest !== info.Id,
      )
      if (await this.#isIdInRegistry(info.Id, before)) others.push(info.Id)
      images.push({
        id: info.Id,
        names: names.toSorted(),
        ...(others.length ? { digests: others.toSorted() } : {}),
        bytes: info.Size,
        ...kind,
        brought: brought.of(info.Id),
        since: first,
      })
    }
    images.sort((a, b) => (a.id < b.id ? -1 : 1))
    if (isDeepStrictEqual(images, before)) return
    const ids = new Set(images.map(({ id }) => id))
    for (const id of this.#kinds.keys()) if (!ids.has(id)) this.#kinds.delete(id)
    await brought.keepOnly(new Set(listed.map(({ Id }) => Id)))
    const { node } = cluster.self
    await cluster.propose({ type: 'node.images', node, images }, { kind: 'node', node })
  }

  /** With the containerd image store, an image's ID is its digest, and Docker lists that for a local build too. */
  async #isIdInRegistry(id: string, before: readonly EngineImage[]): Promise<boolean> {
    const { engine, brought } = this.#options
    const facts = await engine.facts()
    if (!usesContainerd(facts) || brought.of(id)) return false
    if (before.some((image) => image.id === id && image.digests?.includes(id))) return true
    return isInRegistry(facts, id).catch(() => false)
  }

  /** Returns an image's platform. It is cached, because an ID always refers to the same content. */
  async #kindOf(docker: Docker, id: string): Promise<Kind | undefined> {
    const known = this.#kinds.get(id)
    if (known) return known
    const info = await docker.getImage(id).inspect().catch(gone)
    if (!info) return undefined
    const kind = { os: info.Os, architecture: info.Architecture, ...cudaOf(info.Config?.Env) }
    this.#kinds.set(id, kind)
    return kind
  }
}
