import { chmod } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type Docker from 'dockerode'
import { ProblemError, ticketFiles } from '../../../../contract/index.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message, render } from '../../../../contract/messages/cluster.ts'
import { within } from '../../host/deadline.ts'
import { canRaiseLimits } from '../../host/rdma.ts'
import { absent, removeTree } from '../../host/files.ts'
import { TaskFirewall } from '../../host/firewall/firewall.ts'
import type { FirewallSettings } from '../../host/firewall/rules.ts'
import type { LogBatch } from '../../attempt/log/spool.ts'
import {
  type DeviceCheck,
  type Bind,
  type ExecRequest,
  type Execution,
  type Exit,
  type Found,
  type GpuStateMove,
  type Launch,
  type Layer,
  type LayerCopy,
  type LayerCopyOptions,
  type Runtime,
  StartFailure,
  type TaskCounters,
} from '../../attempt/runtime.ts'
import { writeMirrorSettings } from '../../environment/mirror.ts'
import { writeCaBundle } from '../../environment/tracking.ts'
import { createWorkdir } from '../../environment/workdir.ts'
import { removeStep } from './build-step.ts'
import { linkHomeCaches } from './cache.ts'
import { countersOf } from './counters.ts'
import { checkDevices, deviceGroups } from './devices.ts'
import {
  type DockerEngine,
  type EngineFacts,
  gone,
  hasOwnUsers,
  messageOf,
  statusOf,
} from '../../host/docker-engine.ts'
import { execIn } from './exec.ts'
import { footprintOf } from './footprint.ts'
import { ended, exitOf, foundOf, inspectListed } from './found.ts'
import type { GpuAttachment } from './gpu-attachment.ts'
import { checkGrants } from './grants.ts'
import { EngineImages } from './image.ts'
import { claimOf, withDeferredCommand } from './interactive.ts'
import { ContainerLogs } from './log.ts'
import { ImageReaders } from './image-files.ts'
import { giveDirectories, type ImageSetup, imageSetup } from './image-setup.ts'
import { layersDirectory, openRoot } from './layer.ts'
import { checkUnfilteredPort, servesLowPort } from './low-ports.ts'
import { networkName, Networks } from './network.ts'
import { OomKills } from './oom.ts'
import { pauseContainer, signalProcesses } from './pause.ts'
import type { SubnetSettings } from './subnets.ts'
import { withSupervisor } from './supervisor.ts'
import { networkOf } from './task-network.ts'
import { makePerson, personFiles } from '../../environment/task-user.ts'
import { isHolder, ReadyNetworks } from './ready-networks.ts'
import { caBundleMount, containerName, containerSpec, type Host, labelFilter, mountTargets } from './spec.ts'
import type { Owner } from './owner.ts'
import { orderChangeTimes } from '../../host/change-times.ts'
import { giveDirectoriesTo, giveTo, openUp } from '../../host/ownership.ts'
import { sandboxImageId } from './sandbox.ts'
import { copyLayer } from './layer-copy.ts'
import { detachLayer } from './layer-detach.ts'
import { describeLayer, restoreToLayer } from './layer-outputs.ts'
import { restoredRoots } from '../../attempt/folders.ts'
import type { Footprint } from '../../host/disk/usage.ts'
import type { TaskNetwork } from '../../host/sockets.ts'
import type { HostDevices } from '../../host/detect/gpu-watch.ts'
import { SelfTest } from './self-test.ts'
import { MissedExit } from './missed-exit.ts'
import { moveGpuState, nodeBind } from './gpu-state.ts'

export interface DockerOptions {
  readonly engine: DockerEngine
  readonly owner: Owner
  /** This agent's previous identities. It also owns their containers. */
  readonly formerly?: readonly Owner[]
  /** For tasks that name no image. */
  readonly defaultImage: string | null
  /** `host` where the agent only listens on loopback, which no bridged container can reach; default: what the engine has. */
  readonly network?: 'auto' | 'host'
  /** By default, the engine pulls images directly. */
  readonly images?: Pick<EngineImages, 'ensure'>
  /** The host's devices as last read; default: it has none. */
  readonly devices?: () => HostDevices
  /** Without it, tasks get no NVIDIA GPUs. */
  readonly attachment?: Pick<GpuAttachment, 'request' | 'features' | 'recover'> | undefined
  /** Resolves when the agent itself no longer uses these GPUs. */
  readonly freeGpus?: (uuids: readonly string[]) => Promise<void>
  /** Mounted in every container. */
  readonly binds?: readonly Bind[]
  /** Returns the current settings. Without it, the default rules apply. */
  readonly firewall?: () => FirewallSettings
  readonly subnets?: () => SubnetSettings
}

/** Runs attempts as Docker containers. All its state is in the engine, where it is found by labels. */
export class DockerRuntime implements Runtime {
  readonly name = 'docker'
  readonly selfTest: SelfTest
  readonly #options: DockerOptions
  readonly #images: Pick<EngineImages, 'ensure'>
  readonly #imageFiles: ImageReaders
  readonly #networks: Networks
  readonly #firewall: TaskFirewall
  readonly #logs: ContainerLogs
  readonly #oomKills = new OomKills()
  /** Undefined unless `prepare` enables it. */
  #ready: ReadyNetworks | undefined

  constructor(options: DockerOptions) {
    this.#options = options
    this.#images = options.images ?? new EngineImages({ engine: options.engine })
    this.#imageFiles = new ImageReaders(options.owner)
    this.#networks = new Networks(options.owner, options.formerly, options.subnets)
    this.#firewall = new TaskFirewall(options.engine, this.#networks, options.firewall)
    this.#logs = new ContainerLogs(options.engine.socketPath)
    this.selfTest = new SelfTest({
      ...options,
      firewall: this.#firewall,
      network: async (docker, facts) =>
        this.#bridges(facts) ? this.#networks.of(docker, undefined) : 'host',
      forgetNetwork: () => this.#networks.forget(),
    })
  }

  /** Sets up networking ahead of the first start. Never throws, because a start creates whatever is missing. */
  async prepare(): Promise<void> {
    const { engine } = this.#options
    for (let tries = 0; tries < 10; tries++)
      try {
        const facts = await engine.facts()
        await this.selfTest.full()
        if (!this.#bridges(facts)) return
        const docker = await engine.client()
        this.#ready ??= new ReadyNetworks(this.#options.owner)
        await this.#ready.see(docker, await this.#listed(docker, {}))
        await this.#ready.fill(docker, await this.#networks.of(docker, undefined), facts.gateway)
        await this.#firewall.enforce()
        return
      } catch {
        // The engine is not up yet, or has just been started.
        await delay(3000, undefined, { ref: false })
      }
  }

  /** Repairs the network rules. Returns why they are not enforced, or null if they are. Throws if Docker is down. */
  async enforceFirewall(): Promise<Message | null> {
    void this.#networks.removeMisplaced(this.#options.engine, (docker) => this.#ready?.forget(docker))
    const fault = await this.#firewall.enforce()
    return this.#bridges(await this.#options.engine.facts()) ? fault : message('network.no_bridge')
  }

  /** Removes the unused network holders. Running tasks are not affected. */
  async close(): Promise<void> {
    this.#oomKills.close()
    const closing = async () => this.#ready?.close(await this.#options.engine.client())
    // Errors are ignored, because the engine may be down.
    await within(5000, closing(), 'the Docker Engine').catch(() => undefined)
  }

  async start(launch: Launch, signal?: AbortSignal): Promise<Found> {
    try {
      return await this.#start(launch, signal)
    } catch (error) {
      if (!(error instanceof StartFailure) || error.text.key !== 'start.container') throw error
      // An admin may have removed or restarted anything of ours. The engine's messages for that differ by version.
      this.#networks.forget()
      await this.#ready?.forget(await this.#options.engine.client())
      // The driver or the toolkit may have changed since the GPUs were last tried.
      const [gpu] = this.#nvidiaGpus(launch)
      if (gpu) await this.#options.attachment?.recover(gpu)
      return this.#start(launch, signal)
    }
  }

  async #start(launch: Launch, signal?: AbortSignal): Promise<Found> {
    const docker = await this.#options.engine.client()
    this.#logs.prepare()
    await this.#options.freeGpus?.(launch.gpus)
    if (!this.selfTest.found) await this.selfTest.full()
    // The container's name is unique, so creating it detects a duplicate without an extra lookup on every start.
    const { id, isNew, image, setup } = await this.#create(docker, launch, signal)
    const known = isNew ? undefined : await docker.getContainer(id).inspect()
    const begins = !known || known.State.Status === 'created'
    if (known && begins && Object.keys(await restoredRoots(launch)).length) {
      // An interrupted start may have put symlinks into this container, which would redirect the next steps.
      await docker.getContainer(id).remove({ force: true, v: true })
      this.#ready?.left(id)
      return this.#start(launch, signal)
    }
    let layer: Layer | undefined
    if (begins) {
      // The name may mean another image by now, and the directories were checked only in that one.
      const directories = known && known.Image !== image ? [] : setup.directories
      const refusals = await giveDirectories(docker.getContainer(id), directories, launch.person.uid)
      layer = await this.#prepareLayer(docker.getContainer(id), launch)
      if (launch.cache && !setup.ownCache) await linkHomeCaches(launch, layer)
      if (launch.asks.user !== 'root')
        refusals.push(...(await openRoot(docker.getContainer(id), layer?.directory)))
      refusals.push(...(await restoreToLayer(layer, launch)))
      if (launch.continues)
        for (const root of [launch.codeFolder, launch.outputFolder]) await orderChangeTimes(root, signal)
      await launch.onNotes?.([...setup.notes, ...refusals])
      // The output of a terminal is not saved.
      if (!launch.interactive) await this.#logs.capture(id, launch.ownFolder)
      const request = () => this.#begin(docker, id)
      await (launch.guardStart?.(request) ?? request())
    }
    const found = foundOf(await docker.getContainer(id).inspect())
    if (!found) throw new Error(`container ${id} not found after it was created`)
    const { home, parent } = await restoredRoots(launch)
    if (home) await removeTree(home)
    // Without access to the layer, these files were not copied, and are saved from where they are.
    if (parent && (layer ?? (await this.layerOf(found)))) await removeTree(parent)
    const { gateway } = await this.#options.engine.facts()
    void this.#ready?.fill(docker, networkName(this.#options.owner, undefined), gateway)
    return launch.keepsLayer ? { ...found, layer } : found
  }

  /** Returns the layer of a container that has not started, if it is accessible. */
  async #prepareLayer(container: Docker.Container, launch: Launch): Promise<Layer | undefined> {
    const layer = await describeLayer(container, await this.#options.engine.facts())
    // An engine with its own users may be unable to reach the new place, and the agent to delete the files.
    if (!layer || !launch.keepsLayer || !(await this.hasHostUsers())) return layer
    return detachLayer(layer, container.id, launch.ownFolder)
  }

  async list(): Promise<Found[]> {
    const docker = await this.#options.engine.client()
    const listed = await this.#listed(docker, {})
    await this.#ready?.see(docker, listed)
    const tasks = listed.filter((one) => !isHolder(one))
    const all = await Promise.all(tasks.map((one) => inspectListed(docker, one)))
    return all.filter((found) => found !== undefined)
  }

  async wait(found: Found, signal: AbortSignal): Promise<Exit> {
    const { engine } = this.#options
    const missed = new MissedExit(() => !!this.selfTest.found?.seesProcesses)
    for (let away = false; ;) {
      signal.throwIfAborted()
      try {
        await ended(engine, found.handle, signal)
        const exit = await exitOf(engine, found.handle, away, missed)
        if (exit) {
          this.#ready?.left(found.handle)
          return this.#oomKills.explain(found.handle, exit)
        }
      } catch {
        // The engine is down or restarting. It reports the container's state when it is back.
        signal.throwIfAborted()
        away = true
        await delay(1000, undefined, { signal })
      }
    }
  }

  async untilOom(found: Found, signal: AbortSignal): Promise<void> {
    return this.#oomKills.until(await this.#options.engine.client(), found.handle, signal)
  }

  async checkDevices(found: Found, gpus: readonly string[]): Promise<DeviceCheck> {
    const docker = await this.#options.engine.client()
    return checkDevices(docker, found.handle, gpus, this.#devices())
  }

  async exec(found: Found, request: ExecRequest): Promise<Execution> {
    return execIn((await this.#options.engine.client()).getContainer(found.handle), request)
  }

  async hasTerminal(found: Found): Promise<boolean> {
    const docker = await this.#options.engine.client()
    return claimOf(await docker.getContainer(found.handle).inspect())?.hasTerminal ?? false
  }

  async counters(found: Found): Promise<TaskCounters | undefined> {
    const docker = await this.#options.engine.client()
    return countersOf(await docker.getContainer(found.handle).stats({ stream: false, 'one-shot': true }))
  }

  async footprint(found: Found, signal: AbortSignal): Promise<Footprint> {
    const { engine } = this.#options
    return footprintOf((await engine.client()).getContainer(found.handle), await engine.facts(), signal)
  }

  async hasOwnNetwork(asks: Launch['asks']): Promise<boolean> {
    return !asks.network && this.#bridges(await this.#options.engine.facts())
  }

  /** Returns the name of the network of tasks that run alone. Throws ProblemError `conflict` if there can be none. */
  async isolatedNetwork(): Promise<string> {
    const { engine } = this.#options
    if ((await engine.facts()).bridged) {
      const name = await this.#networks.of(await engine.client(), undefined)
      await this.#firewall.enforce()
      return name
    }
    throw new ProblemError(
      'conflict',
      "This node's Docker Engine has no bridge network, so it cannot isolate a download.",
      {
        hint: 'Log in to another node, or ask an admin to enable the bridge network.',
      },
    )
  }

  async network(found: Found): Promise<TaskNetwork> {
    return networkOf(await this.#options.engine.client(), found.handle)
  }

  async hasHostUsers(): Promise<boolean> {
    return process.getuid?.() === 0 && !hasOwnUsers(await this.#options.engine.facts())
  }

  async layerOf(found: Found): Promise<Layer | undefined> {
    const { engine } = this.#options
    return describeLayer((await engine.client()).getContainer(found.handle), await engine.facts())
  }

  async copyLayer(found: Found, options: LayerCopyOptions): Promise<LayerCopy> {
    return copyLayer((await this.#options.engine.client()).getContainer(found.handle), options)
  }

  async isRemoved({ handle }: Found): Promise<boolean> {
    const inspecting = (await this.#options.engine.client()).getContainer(handle).inspect().catch(gone)
    const info = await within(5000, inspecting, 'the Docker Engine')
    return !info || info.State.Status === 'removing'
  }

  async layers(): Promise<string | undefined> {
    return layersDirectory(await this.#options.engine.facts())
  }

  imageBytes(): number | undefined {
    return this.#options.engine.imageBytes()
  }

  async pause(found: Found): Promise<void> {
    await pauseContainer(this.#options.engine.socketPath, found.handle)
  }

  async freeze(found: Found): Promise<void> {
    await (await this.#options.engine.client()).getContainer(found.handle).pause()
  }

  async resume(found: Found): Promise<void> {
    const container = (await this.#options.engine.client()).getContainer(found.handle)
    await signalProcesses(found.handle, 'SIGCONT')
    if ((await container.inspect()).State.Paused) await container.unpause()
  }

  async moveGpuState(found: Found, move: GpuStateMove): Promise<void> {
    return moveGpuState((await this.#options.engine.client()).getContainer(found.handle), move)
  }

  async limitMemory(found: Found, bytes: number): Promise<void> {
    const container = (await this.#options.engine.client()).getContainer(found.handle)
    await within(30_000, container.update({ Memory: bytes, MemorySwap: bytes }), 'the Docker Engine')
  }

  async stop(found: Found, graceSeconds: number): Promise<void> {
    const docker = await this.#options.engine.client()
    const container = docker.getContainer(found.handle)
    try {
      if ((await container.inspect()).State.Paused) return await this.kill(found)
      await container.stop({ t: Math.ceil(graceSeconds) })
    } catch (error) {
      // 304: it has ended already; 404: it is gone.
      if (statusOf(error) !== 304 && statusOf(error) !== 404) throw error
    }
  }

  kill(found: Found): Promise<void> {
    return this.signal(found, 'SIGKILL')
  }

  async signal(found: Found, signal: NodeJS.Signals): Promise<void> {
    const docker = await this.#options.engine.client()
    try {
      await docker.getContainer(found.handle).kill({ signal })
    } catch (error) {
      // 409: it has ended already.
      if (statusOf(error) !== 404 && statusOf(error) !== 409) throw error
    }
  }

  async remove(found: Found): Promise<void> {
    const docker = await this.#options.engine.client()
    try {
      // An agent that was killed during an image build has left the step behind.
      await within(30_000, removeStep(docker, found.handle), 'the Docker Engine')
      // A container that waits for a dead file server is removed when the server returns.
      await within(
        30_000,
        docker.getContainer(found.handle).remove({ force: true, v: true }),
        'the Docker Engine',
      )
    } catch (error) {
      // 409: it is being removed already.
      if (statusOf(error) !== 404 && statusOf(error) !== 409) throw error
    }
    this.#ready?.left(found.handle)
  }

  log(found: Found, after: number, signal: AbortSignal): AsyncIterable<LogBatch> {
    return this.#logs.read(found, after, signal)
  }

  async #listed(docker: Docker, of: { task?: string; attempt?: number }): Promise<Docker.ContainerInfo[]> {
    const { owner, formerly = [] } = this.#options
    const all: Docker.ContainerInfo[] = []
    for (const whose of [owner, ...formerly]) {
      const label = labelFilter(whose, of)
      all.push(...(await docker.listContainers({ all: true, filters: { label } })))
    }
    return all
  }

  async #create(
    docker: Docker,
    launch: Launch,
    signal?: AbortSignal,
  ): Promise<{ id: string; isNew: boolean; image: string; setup: ImageSetup }> {
    const image = launch.image ?? this.#options.defaultImage
    if (!image) throw new StartFailure('image_missing', message('start.no_image'))
    const id = launch.sandboxBinds
      ? await sandboxImageId(docker)
      : await this.#images.ensure(image, {
          signal,
          warn: launch.warn,
          onPull: (now) => launch.onPull?.(image, now),
        })
    signal?.throwIfAborted()
    await checkGrants(launch.asks)
    const host = await this.#host(docker, launch)
    if (!host.isFiltered && launch.needsFirewall)
      throw new StartFailure('policy_forbids', message('image_build.unfiltered'))
    if (!host.isFiltered) await checkUnfilteredPort(launch, !host.tenant)
    const setup = await this.#setUp(docker, launch, id)
    const cache = setup.ownCache ? undefined : launch.cache
    await handOver(launch, host)
    const holder =
      host.tenant && joinsOthers(launch) && !servesLowPort(launch)
        ? await this.#ready?.take(docker)
        : undefined
    const joins = holder && { joins: holder.id }
    const binds = [
      ...(launch.binds ?? []),
      ...(launch.kernels?.binds ?? []),
      ...(launch.sandboxBinds ?? []),
      ...(this.#options.binds ?? []),
    ]
    const maySuspend = launch.gpus.length === 1 && !launch.sandboxBinds
    if (maySuspend && !binds.some(({ target }) => target === nodeBind.target)) binds.push(nodeBind)
    const spec = containerSpec({ ...launch, cache, binds }, id, this.#options.owner, {
      ...host,
      ...joins,
      setup,
    })
    const whole = launch.interactive ? withDeferredCommand(spec) : spec
    try {
      const container = await docker.createContainer(
        launch.sandboxBinds ? whole : withSupervisor(whole, setup.bash, binds),
      )
      if (holder) this.#ready?.joined(container.id, holder)
      return { id: container.id, isNew: true, image: id, setup }
    } catch (error) {
      if (holder) this.#ready?.notJoined(holder, statusOf(error) !== undefined)
      if (statusOf(error) === 409)
        return { id: await this.#ofSameName(docker, launch, error), isNew: false, image: id, setup }
      throw refused(error)
    }
  }

  /** Finds the existing container after a name conflict. An earlier agent may have created it before being killed. */
  async #ofSameName(docker: Docker, { task, attempt }: Launch, cause: unknown): Promise<string> {
    const [known] = await this.#listed(docker, { task, attempt })
    if (known) return known.Id
    throw new StartFailure(
      'start_failed',
      message('start.name_taken', { name: containerName(task, attempt) }),
      cause,
    )
  }

  async #setUp(docker: Docker, launch: Launch, image: string): Promise<ImageSetup> {
    const setup = await this.#imageFiles.read(docker, image, async (files) => {
      launch.checkImage?.((await files.config()).Labels ?? {})
      await files.checkDevices(await this.#options.engine.facts())
      if (launch.caFile) await writeCaBundle(launch, await files.certificates())
      if (launch.mirrors) {
        const uvSettings = (await files.text('/etc/uv/uv.toml')) || (await files.text('/etc/xdg/uv/uv.toml'))
        await writeMirrorSettings(launch, caBundleMount, uvSettings)
      }
      return imageSetup(launch, files, mountTargets(launch))
    })
    if (launch.asks.user !== 'root') await makePerson(launch.ownFolder, launch.person, setup.names)
    await createWorkdir(launch, setup.workdir)
    return setup
  }

  /** A container that fails to start is removed, so that a retry creates a new one. That also ends its log capture. */
  async #begin(docker: Docker, id: string): Promise<void> {
    try {
      await docker.getContainer(id).start()
    } catch (error) {
      if (statusOf(error) === 304) return
      if (statusOf(error) === undefined) throw error
      await docker
        .getContainer(id)
        .remove({ force: true, v: true })
        .catch(() => undefined)
      this.#ready?.left(id)
      throw refused(error)
    }
  }

  async #host(docker: Docker, launch: Launch): Promise<Host> {
    const info = await this.#options.engine.facts()
    const bridged = this.#bridges(info)
    const gpus = this.#devices().gpus.filter(({ uuid }) => launch.gpus.includes(uuid))
    const nvidia = this.#nvidiaGpus(launch)
    const tenant = bridged && !launch.asks.network && (await this.#networks.of(docker, userOf(launch)))
    const isFiltered = !!tenant && (await this.#firewall.enforce()) === null
    if (tenant && this.#firewall.dockerFault) throw new Error(render(this.#firewall.dockerFault))
    return {
      cpus: info.NCPU,
      cpuQuota: info.CpuCfsQuota,
      network: bridged ? 'bridge' : 'host',
      gateway: info.gateway,
      ...(tenant ? { tenant, isFiltered } : {}),
      ownUsers: hasOwnUsers(info),
      unlimitedMemlock: (!!launch.peers || gpus.length > 0) && !hasOwnUsers(info) && (await canRaiseLimits()),
      openFiles: this.selfTest.found?.openFiles,
      nvidia: nvidia.length ? await this.#options.attachment?.request(nvidia) : undefined,
      toolkit: nvidia[0] ? this.#options.attachment?.features(nvidia[0]) : undefined,
      gpus,
      deviceGroups: await deviceGroups(gpus),
    }
  }

  /** Right after the agent has started, the vendor may be unknown. */
  #nvidiaGpus({ gpus }: Launch): string[] {
    const known = this.#devices().gpus
    return gpus.filter((uuid) => known.find((gpu) => gpu.uuid === uuid)?.vendor !== 'amd')
  }

  #bridges({ bridged }: Pick<EngineFacts, 'bridged'>): boolean {
    return this.#options.network !== 'host' && bridged
  }

  #devices(): HostDevices {
    return this.#options.devices?.() ?? { gpus: [], minors: new Map() }
  }
}

/** Whether the task can use a reusable network namespace. Root cannot: it could modify /etc/hosts and /etc/resolv.conf. */
const joinsOthers = ({ gang, peers, asks }: Launch) =>
  !gang && !peers && asks.user !== 'root' && !asks.network

/** Returns the user whose network a gang's task joins, or undefined for a single task. */
const userOf = ({ gang, person }: Launch) => (gang ? person.name : undefined)

/** Makes the task's user the owner of its directories, or relaxes their modes if the agent cannot do that. */
async function handOver(launch: Launch, host: Host): Promise<void> {
  const { codeFolder, outputFolder, ownFolder, asks, person, secrets } = launch
  const restored = Object.values(await restoredRoots(launch))
  if (process.getuid?.() !== 0 || host.ownUsers) {
    for (const directory of restored) await openUp(directory, 'a+rwX')
    await openUp(codeFolder, 'a+rX').catch(absent)
    if (launch.sharesOutputFiles) return giveDirectoriesTo(outputFolder, 'everyone')
    return openUp(outputFolder, 'a+rwX').catch(absent)
  }
  const uid = asks.user === 'root' ? 0 : person.uid
  // The engine reports a missing directory later.
  await (launch.sharesOutputFiles ? giveDirectoriesTo : giveTo)(outputFolder, uid).catch(absent)
  for (const directory of [
    codeFolder,
    personFiles(ownFolder).home,
    ...restored,
    ...(secrets ? [secrets.folder] : []),
  ])
    await giveTo(directory, uid).catch(absent)
  if (secrets?.ticket) await chmod(path.join(secrets.folder, ticketFiles.cache), 0o600)
}

/** An error response from the engine becomes a StartFailure. A connection error is transient, and stays unchanged. */
function refused(error: unknown): unknown {
  if (statusOf(error) === undefined) return error
  return new StartFailure(
    'start_failed',
    message('start.container', { cause: messageOf(error).trim() }),
    error,
  )
}
