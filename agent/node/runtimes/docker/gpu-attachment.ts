import type Docker from 'dockerode'
import type { Logger } from 'pino'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { period } from '../../../time/time-scale.ts'
import { within } from '../../host/deadline.ts'
import { isThere } from '../../host/tool.ts'
import { StartFailure } from '../../attempt/runtime.ts'
import type { DockerEngine, EngineFacts } from '../../host/docker-engine.ts'
import type { GpuProbe, Probed } from './gpu-probe.ts'
import { type GpuMethod, gpuMethods, type GpuRequest, gpuRequest } from './gpu-request.ts'
import { cdiSpecs, linkByNumber, loadUnifiedMemory, nvidiaFiles } from './nvidia-files.ts'
import { type ToolkitFeatures, tryFeatures } from './toolkit-features.ts'
import type { HostDevices, AttachmentReport } from '../../host/detect/gpu-watch.ts'

export interface GpuAttachmentOptions {
  readonly engine: Pick<DockerEngine, 'client' | 'facts' | 'version'>
  readonly probe: Pick<GpuProbe, 'run' | 'clear'>
  readonly log: Pick<Logger, 'info' | 'warn'>
  /** Called when a failed start has led to a new choice. */
  readonly onRecovery?: () => void
}

/** One method, tried on each GPU. */
interface Trial {
  readonly method: GpuMethod
  readonly results: ReadonlyMap<string, Probed>
}

type Choice = Trial & AttachmentReport & { readonly features: ReadonlyMap<string, ToolkitFeatures> }

const concurrentProbes = 4
/** A repair can be invisible from here, such as a restart of Docker. */
const retryMs = period(60_000)
/** A host with many MIG instances needs minutes, and its other readings should not wait that long. */
const patienceMs = 30_000

/**
 * Chooses how containers get NVIDIA GPUs, by trying each method on each GPU. Docker's configuration does not show which
 * ones work: a CDI specification can be missing or stale, and the hook exists only if it was installed before Docker
 * started.
 */
export class GpuAttachment {
  readonly #options: GpuAttachmentOptions
  #host: HostDevices = { gpus: [], minors: new Map() }
  #choice: Choice | undefined
  #choosing: Promise<void> | undefined
  #tried = { on: '', retryAt: Infinity }

  constructor(options: GpuAttachmentOptions) {
    this.#options = options
  }

  /**
   * Returns the report for the host's current GPUs. Chooses again if they, the driver, Docker or a CDI specification
   * have changed. Never throws: while Docker is down, the last choice stays.
   */
  async check({ gpus, minors }: HostDevices): Promise<AttachmentReport> {
    const usable = gpus.filter((gpu) => gpu.vendor === 'nvidia' && !gpu.fault && !gpu.mig_mode)
    this.#host = { gpus: usable, minors }
    const setup = usable.length && !this.#choosing && (await this.#setup().catch(() => undefined))
    if (setup && (setup !== this.#tried.on || performance.now() > this.#tried.retryAt))
      await within(patienceMs, this.#choose(), 'the GPU probe').catch(() => undefined)
    return this.#choice ?? { faults: new Map(), warnings: [] }
  }

  /**
   * Returns the options that give a container these GPUs. Throws StartFailure if containers cannot use one of them, and
   * another error if that is not known yet.
   */
  async request(uuids: readonly string[]): Promise<GpuRequest> {
    await this.#choosing
    const choice = this.#choice
    if (!choice || uuids.some((uuid) => !choice.results.has(uuid) && !choice.faults.has(uuid)))
      throw new Error('the GPUs have not been tried in a container yet')
    const { method, results, faults } = choice
    const fault = uuids.map((uuid) => faults.get(uuid)).find(Boolean)
    if (fault) throw new StartFailure(fault.code, message('gpu.fault', { gpu: 'GPU', cause: fault.text }))
    const files = uuids
      .map((uuid) => results.get(uuid))
      .flatMap((one) => (one && 'files' in one ? one.files : []))
    return gpuRequest(method, uuids, [...new Set(files)])
  }

  /** Call this after `request`. */
  features(uuid: string): ToolkitFeatures | undefined {
    return this.#choice?.features.get(uuid)
  }

  /**
   * Call this when a container with this GPU has failed to start. Returns whether the host was at fault, in which case
   * `request` now has a different answer. Throws if Docker is down.
   */
  async recover(uuid: string): Promise<boolean> {
    const { engine, probe } = this.#options
    const before = this.#choice
    if (!before || !('cause' in (await probe.run(await engine.client(), before.method, uuid, this.#host))))
      return false
    await this.#choose()
    this.#options.onRecovery?.()
    return true
  }

  /** Describes everything that the choice is known to depend on. */
  async #setup(): Promise<string> {
    const { engine } = this.#options
    const { CDISpecDirs, Runtimes, DefaultRuntime } = await engine.facts()
    const { gpus, minors } = this.#host
    return JSON.stringify([
      [await engine.version(), Object.keys(Runtimes ?? {}), DefaultRuntime],
      gpus.map(({ uuid, driver }) => [uuid, driver, minors.get(uuid)]),
      await cdiSpecs(CDISpecDirs ?? []),
      [...((await nvidiaFiles('')) ?? [])],
    ])
  }

  #choose(): Promise<void> {
    const { log } = this.#options
    return (this.#choosing ??= this.#tryMethods()
      .catch((err: unknown) => {
        log.warn({ err }, 'failed to try the GPUs in a container')
        this.#tried.retryAt = performance.now() + retryMs / 12
      })
      .finally(() => (this.#choosing = undefined)))
  }

  async #tryMethods(): Promise<void> {
    const { engine, probe, log } = this.#options
    await loadUnifiedMemory().catch((err: unknown) => log.warn({ err }, 'failed to load nvidia-uvm'))
    this.#tried = { on: await this.#setup(), retryAt: Infinity }
    const docker = await engine.client()
    const facts = await engine.facts()
    const host = this.#host
    await probe.clear(docker)
    const trials: Trial[] = []
    for (const method of gpuMethods)
      if (!trials.some((trial) => scoreOf(trial) > host.gpus.length))
        trials.push(await this.#try(docker, method, host))
    const best = trials.reduce((one, other) => (scoreOf(other) > scoreOf(one) ? other : one))
    const features = await this.#tryFeatures(docker, best, host)
    const choice = { ...best, features, ...(await reportOf(best, trials, host, facts)) }
    if (best.method !== 'cdi' && facts.CgroupDriver === 'systemd')
      await linkByNumber((await nvidiaFiles('')) ?? new Map()).catch((err: unknown) =>
        log.warn({ err }, 'failed to link the GPUs in /dev/char'),
      )
    if (choice.faults.size) this.#tried.retryAt = performance.now() + retryMs
    if (choice.method !== this.#choice?.method || choice.faults.size !== this.#choice.faults.size) {
      const failures = Object.fromEntries(trials.map((trial) => [trial.method, causeOf(trial)]))
      log.info({ method: best.method, withheld: choice.faults.size, failures }, 'chose how to attach GPUs')
    }
    this.#choice = choice
  }

  /** Tries one working GPU of each kind. */
  async #tryFeatures(docker: Docker, { method, results }: Trial, host: HostDevices) {
    const working = host.gpus.filter(({ uuid }) => 'files' in (results.get(uuid) ?? {}))
    const features = new Map<string, ToolkitFeatures>()
    for (const gpus of Map.groupBy(
      working,
      ({ model, shared, mig }) => `${model} ${shared} ${!mig}`,
    ).values()) {
      const first = gpus[0]!
      const found = await tryFeatures(
        method,
        first,
        async (env) => 'files' in (await this.#options.probe.run(docker, method, first.uuid, host, env)),
      )
      for (const { uuid } of gpus) features.set(uuid, found)
    }
    return features
  }

  async #try(docker: Docker, method: GpuMethod, host: HostDevices): Promise<Trial> {
    const results = new Map<string, Probed>()
    const trial = { method, results }
    // A method that fails on the first GPUs is not set up.
    for (let at = 0; at < host.gpus.length && (!at || scoreOf(trial)); at += concurrentProbes) {
      const uuids = host.gpus.slice(at, at + concurrentProbes).map(({ uuid }) => uuid)
      const probed = await Promise.all(
        uuids.map((uuid) => this.#options.probe.run(docker, method, uuid, host)),
      )
      for (const [index, result] of probed.entries()) results.set(uuids[index] ?? '', result)
    }
    return trial
  }
}

/** Returns the number of GPUs that work, plus a half if nvidia-smi has confirmed them all. */
function scoreOf({ results }: Trial): number {
  const working = [...results.values()].flatMap((one) => ('cause' in one ? [] : [one]))
  return working.length && working.length + (working.every((one) => one.isConfirmed) ? 0.5 : 0)
}

/** Returns why the method failed on this GPU, or else on any. */
function causeOf(trial: Trial | undefined, uuid = ''): string | undefined {
  const results = [trial?.results.get(uuid), ...(trial?.results.values() ?? [])]
  return results.flatMap((one) => (one && 'cause' in one ? one.cause : []))[0]
}

/** Names the repair that is closest to how the host is set up. */
async function reportOf(
  best: Trial,
  trials: readonly Trial[],
  { gpus }: HostDevices,
  { CDISpecDirs, Runtimes }: EngineFacts,
): Promise<AttachmentReport> {
  const spec = (await cdiSpecs(CDISpecDirs ?? [])).at(-1)?.file
  const hasToolkit = (await isThere('nvidia-ctk')) || (await isThere('nvidia-container-runtime-hook'))
  const cause = (method: GpuMethod, uuid?: string) =>
    causeOf(
      trials.find((trial) => trial.method === method),
      uuid,
    ) ?? ''
  const explain = (uuid: string): Message => {
    if (spec && cause('cdi')) return message('gpu.stale_spec', { cause: cause('cdi', uuid), spec })
    if (!hasToolkit) return message('gpu.no_toolkit')
    const args = { cause: cause(Runtimes?.['nvidia'] ? 'runtime' : 'hook', uuid) }
    return CDISpecDirs?.length
      ? message('gpu.no_spec', { ...args, spec: `${CDISpecDirs[0]}/nvidia.yaml` })
      : message('gpu.no_runtime', args)
  }
  const failed = gpus.filter(({ uuid }) => !('files' in (best.results.get(uuid) ?? {})))
  const isBypassed = spec && cause('cdi') && !failed.length
  return {
    faults: new Map(failed.map(({ uuid }) => [uuid, { code: 'gpu_not_attachable', text: explain(uuid) }])),
    warnings: isBypassed ? [message('gpu.spec_bypassed', { cause: cause('cdi'), spec })] : [],
  }
}
