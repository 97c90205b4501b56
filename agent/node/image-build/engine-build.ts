import { hash } from 'node:crypto'
import { addAbortSignal, Readable } from 'node:stream'
import type Docker from 'dockerode'
import { z } from 'zod'
import { createStep, ifGoneOrBusy, removeStep, runStep, stepOf } from '../runtimes/docker/build-step.ts'
import { deviceFault } from '../runtimes/docker/device-files.ts'
import { type EngineFacts, gone } from '../host/docker-engine.ts'
import { footprintOf } from '../runtimes/docker/footprint.ts'
import { jsonLines } from '../runtimes/docker/pull.ts'
import { StepFailure } from './build-log.ts'
import { type BuildContext, contextArchive } from './context-archive.ts'
import { pairOf } from './dockerfile.ts'
import type { Step } from './instructions.ts'
import { builderLabel, type Labels, stepLabel } from './labels.ts'
import type { PlannedStage } from './plan.ts'
import type { Footprint } from '../host/disk/usage.ts'

const Progress = z.object({
  stream: z.string().optional(),
  error: z.string().optional(),
  aux: z.object({ ID: z.string().optional() }).optional(),
})

const usingCache = ' ---> Using cache\n'

export interface EngineBuildOptions {
  readonly context: BuildContext
  readonly proxies: Readonly<Record<string, string>>
  /** A host file with `reaperBinary`. */
  readonly reaper: string
  readonly facts: EngineFacts
  readonly usesCache: boolean
  readonly print: (text: string) => Promise<void>
  readonly signal: AbortSignal
}

/** One build. Each RUN gets a container of ours, and Docker's classic builder applies the other instructions. */
export class EngineBuild {
  readonly #docker: Docker
  readonly #container: string
  readonly #owner: string
  readonly #began = Date.now()
  /** The bytes that each new image adds to its parent, in the order of their creation. */
  readonly #created = new Map<string, number>()
  readonly #used = new Set<string>()
  #contextBytes = 0
  /** Whether files from an image or an archive have arrived since the last check. No other step can add a device file. */
  #mayHaveDevices = true

  constructor(docker: Docker, container: string, owner: string) {
    this.#docker = docker
    this.#container = container
    this.#owner = owner
  }

  /** Returns the ID of the built image. Throws StepFailure, StartFailure or the engine's message. */
  async run(stages: readonly PlannedStage[], options: EngineBuildOptions): Promise<string> {
    // A killed agent leaves its step running.
    await removeStep(this.#docker, this.#container)
    const results = new Map<string, string>()
    const idOf = (name: string) => results.get(name) ?? name
    const count = stages.flatMap(({ steps }) => steps).length
    let number = 0
    let image = ''
    for (const { name, base, steps } of stages) {
      image = idOf(base)
      this.#mayHaveDevices = true
      for (const { action, args } of steps) {
        options.signal.throwIfAborted()
        await options.print(`Step ${++number}/${count} : ${textOf(action)}\n`)
        image = await (typeof action === 'string'
          ? this.#apply(image, action.replace(/(?<=^COPY --from=)\S+/, idOf), args, options)
          : this.#runCommand(image, action, args, options))
      }
      results.set(name, image)
    }
    return image
  }

  async #runCommand(
    parent: string,
    command: readonly string[],
    args: Step['args'],
    options: EngineBuildOptions,
  ): Promise<string> {
    const key = hash('sha256', JSON.stringify([parent, command, args]))
    const filters = { label: [`${stepLabel}=${key}`] }
    // An imported image can have any label, but only a commit on this engine sets the parent.
    const cached = (options.usesCache ? await this.#docker.listImages({ all: true, filters }) : [])
      .sort((a, b) => b.Created - a.Created)
      .find(({ ParentId }) => ParentId === parent)
    if (cached) {
      await options.print(usingCache)
      this.#used.add(cached.Id)
      return cached.Id
    }
    const image = await this.#docker.getImage(parent).inspect()
    const { Config } = image
    const step = await createStep(this.#docker, this.#container, image, options.reaper)
    const fault = this.#mayHaveDevices && (await deviceFault(step, options.facts))
    if (fault) throw fault
    this.#mayHaveDevices = false
    const ofImage = new Set(Config.Env?.map((one) => pairOf(one)[0]))
    const Env = Object.entries({ ...options.proxies, ...args }).flatMap(([name, value]) =>
      ofImage.has(name) ? [] : `${name}=${value}`,
    )
    const code = await runStep(step, { Cmd: [...command], Env }, options)
    if (code) throw new StepFailure(code)
    const { Id } = (await step.commit({
      _query: { container: step.id, comment: textOf(command).slice(0, 1000) },
      // The engine takes what is missing here from the container.
      _body: {
        ...Config,
        Entrypoint: Config.Entrypoint ?? [],
        Labels: { ...Config.Labels, [stepLabel]: key },
      },
    })) as { Id: string }
    await this.#noteImage(Id)
    await removeStep(this.#docker, this.#container)
    return Id
  }

  async #apply(
    parent: string,
    text: string,
    args: Step['args'],
    { context, proxies, usesCache, print, signal }: EngineBuildOptions,
  ): Promise<string> {
    this.#mayHaveDevices ||= /^(ADD|COPY --from)/.test(text)
    const used = Object.entries(args ?? {}).filter(([name]) => text.includes('$') && text.includes(name))
    const dockerfile = [`FROM ${parent}`, ...used.map(([name]) => `ARG ${name}`), text].join('\n')
    const broken = new AbortController()
    const abortSignal = AbortSignal.any([signal, broken.signal])
    const body = Readable.from(this.#counted(contextArchive(dockerfile, context))).on('error', (error) =>
      broken.abort(error),
    )
    let image: string | undefined
    let isCached = false
    try {
      const response = await this.#docker.buildImage(body, {
        version: '1',
        forcerm: true,
        nocache: !usesCache,
        buildargs: { ...proxies, ...Object.fromEntries(used) },
        // Without this network, the builder cannot start a container, even if it finds a RUN that our parser has missed.
        networkmode: 'container:sdc-does-not-exist',
        abortSignal,
      })
      for await (const { stream = '', error, aux } of jsonLines(
        addAbortSignal(abortSignal, response as Readable),
        Progress,
      )) {
        if (error) throw new Error(error)
        image = aux?.ID ?? image
        const [, created] = /^ ---> ([0-9a-f]{12})\n$/.exec(stream) ?? []
        if (created) await this.#noteImage(`sha256:${created}`)
        isCached = stream === usingCache || (isCached && !stream.startsWith('Step '))
      }
    } finally {
      body.destroy()
      this.#contextBytes = 0
      broken.signal.throwIfAborted()
    }
    if (!image) throw new Error('The Docker Engine ended the build without an image.')
    if (isCached) await print(usingCache)
    return image
  }

  /** Returns the disk space of the context, the finished steps and the running step. */
  async footprint(facts: EngineFacts, signal: AbortSignal): Promise<Footprint> {
    const running = await footprintOf(stepOf(this.#docker, this.#container), facts, signal).catch(gone)
    const bytes = [...this.#created.values()].reduce((sum, one) => sum + one, this.#contextBytes)
    return { folders: [], mounts: [], pids: [], ...running, bytes: bytes + (running?.bytes ?? 0) }
  }

  /**
   * Removes the build's images, except for `result` and its parents. Given the cache of an earlier build, it removes only
   * those of that cache that it did not use, and returns the new cache.
   */
  async cleanUp(result: string | undefined, cache?: readonly string[]): Promise<string[]> {
    await removeStep(this.#docker, this.#container)
    await stepOf(this.#docker, this.#container).wait({ condition: 'removed' }).catch(gone)
    const retained = new Set<string>()
    for (let id = result; id; id = (await this.#inspect(id))?.Parent) retained.add(id)
    const { used = [], unused = [] } = Object.groupBy(
      new Set([...(cache ?? []), ...this.#created.keys()]).difference(retained),
      (id) => (cache && this.#used.has(id) ? 'used' : 'unused'),
    )
    for (const id of unused.reverse())
      if (!(await this.#inspect(id))?.RepoTags?.length)
        await this.#docker.getImage(id).remove({ noprune: true }).catch(ifGoneOrBusy)
    return used
  }

  async *#counted(archive: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of archive) {
      this.#contextBytes += chunk.length
      if (chunk.length) yield chunk
    }
  }

  async #noteImage(id: string): Promise<void> {
    const image = await this.#inspect(id)
    if (image) this.#used.add(image.Id)
    if (!image || !(Date.parse(image.Created) >= this.#began)) return
    if ((image.Config.Labels as Labels)?.[builderLabel] !== this.#owner) return
    const parent = image.Parent ? await this.#inspect(image.Parent) : undefined
    this.#created.set(image.Id, Math.max(0, image.Size - (parent?.Size ?? 0)))
  }

  #inspect(id: string) {
    return this.#docker.getImage(id).inspect().catch(gone)
  }
}

const textOf = (action: Step['action']) =>
  typeof action === 'string' ? action : `RUN ${action.join(' ').replace(/^\/bin\/sh -c /, '')}`
