import { join } from 'node:path'
import type { Prefetch, Usage } from '../../contract/index.ts'
import { isLoopback } from '../net/listen-address.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { policyOf } from '../state/settings/policy.ts'
import { Connector } from '../gateway/connect.ts'
import { Heartbeat } from '../peers/heartbeat.ts'
import { Renewals } from '../peers/renewals.ts'
import { GpuWatch } from '../node/host/detect/gpu-watch.ts'
import { amd, nvidia } from '../node/host/detect/gpus.ts'
import { attachedGpus } from '../node/host/detect/pci.ts'
import { detectInventory } from '../node/host/detect/inventory.ts'
import { KernelLog } from '../node/host/detect/kernel-log.ts'
import { CacheMeter } from '../node/host/cache/cache-meter.ts'
import { LoadHistory } from '../node/host/detect/load-history.ts'
import { latestDisks, sampleDisks, withImages } from '../node/host/disk/samples.ts'
import { layersFolder } from '../node/watch/disk-recovery.ts'
import { defaultThreshold, ProcessOwners } from '../node/host/detect/processes.ts'
import { NodeReporter } from '../node/host/detect/reporter.ts'
import { simulatedGpus } from '../node/host/detect/simulated-gpus.ts'
import { UsageReader } from '../node/host/detect/usage.ts'
import { defaultDockerSocket, DockerEngine } from '../node/host/docker-engine.ts'
import { GpuAttachment } from '../node/runtimes/docker/gpu-attachment.ts'
import { GpuProbe } from '../node/runtimes/docker/gpu-probe.ts'
import { installTools } from '../node/environment/tools.ts'
import { DockerRuntime } from '../node/runtimes/docker/runtime.ts'
import { openImages } from '../node/runtimes/docker/images/open.ts'
import { sinceBoot } from '../node/host/lease-deadlines.ts'
import { LeaseGuard } from '../node/watch/lease/guard.ts'
import { oursOn } from '../node/runtimes/ours.ts'
import { AgentPorts } from '../node/watch/agent-ports.ts'
import { TaskPorts } from '../node/attempt/task-ports.ts'
import { ProcessRuntime } from '../node/runtimes/process/runtime.ts'
import { RemoteRuntime } from '../node/runtimes/remote/runtime.ts'
import { AttemptFolders } from '../node/attempt/folders.ts'
import type { Runtime } from '../node/attempt/runtime.ts'
import { LiveEventFiles } from '../node/outputs/tfevents/live.ts'
import { serveSyncRequests } from '../node/outputs/sync-requests.ts'
import type { SyncRequests, TaskActivity, TaskUses, UnsentReports } from '../node/attempt/context.ts'
import type { AgentOptions } from '../daemon/options.ts'
import { agentVersion, stateLevel } from '../daemon/version.ts'
import { every } from '../time/every.ts'
import { period } from '../time/time-scale.ts'
import type { AgentContext } from './context.ts'
import type { Core } from './cluster.ts'
import { watchFirewall } from './firewall.ts'
import { watchHostNetwork } from './host-network.ts'
import type { BlobStores } from './blob-stores.ts'
import type { Stores } from './stores.ts'
import type { Wire } from './peers.ts'
import { DockerSandbox } from '../node/runtimes/docker/sandbox.ts'
import { UnsavedAccess } from '../node/outputs/unsaved/access.ts'
import { UnsavedDirectories } from '../node/attempt/unsaved-directories.ts'
import type { TransferMeter } from '../node/host/transfer-meter.ts'
import { NodeHealth } from '../node/watch/node-health.ts'
import { nodeBind } from '../node/runtimes/docker/gpu-state.ts'
import { SuspendTest } from '../node/watch/suspend-test.ts'

/** After this long without a heartbeat response, a follower checks its state's age with a read barrier. */
const heartbeatSilenceMs = 3_000
/** The maximum size of all running tasks' metrics in a heartbeat response, which covers every node. */
const mostResultBytes = 2 ** 20

/** Sets up the node's inventory, usage measurement and task runtimes. */
export async function openHost(
  { folder, options, log, started, address, addressWatch, host: providedHost, versions }: AgentContext,
  { space, nodes }: Stores,
  { peers, addresses, self, gate }: Wire,
  { cluster, sealer, submitters, tracking, certificates }: Core,
  { blobs, incoming }: BlobStores,
) {
  const { docker, dockerSocket, processRuntime, defaultImage = null, share, demoGpus } = options
  const engine = docker ? new DockerEngine(dockerSocket) : null
  const { path: dataDir, store: storeDir } = folder
  const images =
    engine &&
    started.add(await openImages({ engine, cluster, blobs, incoming, sealer, dataDir, log }), (it) =>
      it.close(),
    )
  const runtimes: Runtime[] = []
  const uses: TaskUses = new Map()
  const activities = new Map<string, TaskActivity>()
  const transfers = new Map<string, TransferMeter>()
  const prefetches = new Map<string, Prefetch>()
  const unsentReports: UnsentReports = new Map()
  const syncRequests: SyncRequests = new Map()
  const owner = { cluster: folder.identity.cluster, node: cluster.self.node }
  const report = () => void reporter.check()
  const probe = new GpuProbe(owner)
  const attachment =
    engine && !demoGpus ? new GpuAttachment({ engine, probe, log, onRecovery: report }) : undefined
  const gpus = gpuWatch(options, owner.node, runtimes, attachment, report)
  const hostNetwork = await watchHostNetwork({ started, address, folder }, cluster, report)
  const detect = async () => ({
    ...hostNetwork.inventory(),
    ...(await detectInventory({
      dataDir: storeDir,
      engine,
      processRuntime,
      defaultImage,
      agentVersion,
      stateLevel,
      selfUpgrade: versions !== undefined,
      gpus: async () => (folder.identity.tie_breaker ? [] : (await gpus.read()).gpus),
    })),
  })
  const advertised = () => address.advertise
  const reporter = new NodeReporter({
    cluster,
    detect,
    address: advertised,
    gatewayPort: () => address.gatewayPort,
    answered: (vendor) => gpus.state.answered.has(vendor),
    log,
    ...(share ? { share } : {}),
  })
  addressWatch.onChange = () => void reporter.check()
  started.add(
    every(period(5000), () => void addressWatch.check()),
    (stop) => stop(),
  )
  const ports = new TaskPorts()
  const agentPorts = new AgentPorts(ports, log)
  let firewallFault: ReturnType<typeof watchFirewall> | undefined
  const usage = new UsageReader({
    gpus,
    space,
    warnings: () =>
      [tracking, agentPorts, engine, addressWatch, certificates].flatMap((part) => part?.warnings() ?? []),
    pulls: () => images?.pulls.list() ?? [],
    transfers: () =>
      [...transfers].flatMap(([task, meter]) => {
        const transfer = meter.read()
        return transfer ? { task, ...transfer } : []
      }),
    tasks: () => {
      let left = mostResultBytes / Math.max(cluster.state().nodes.size, 64)
      return [...uses].map(([task, { results, ...use }]) => {
        const fits = results && (left -= Buffer.byteLength(JSON.stringify(results))) >= 0
        return { task, ...use, quiet: activities.get(task)?.quiet, ...(fits && { results }) }
      })
    },
  })
  let measured: Usage | null = null
  const load = started.add(new LoadHistory({ directory: join(dataDir, 'node', 'load'), log }), (it) =>
    it.close(),
  )
  const cacheMeter = started.add(new CacheMeter(), (it) => it.stop())
  let layers: string | undefined
  const disks = latestDisks(async () => {
    layers ??= await layersFolder(runtimes)
    const images = runtimes.find((runtime) => 'imageBytes' in runtime)?.imageBytes?.()
    const samples = await withImages(
      await sampleDisks([storeDir, dataDir, join(storeDir, 'tasks'), layers]),
      layers,
      images,
    )
    const evictable = cacheMeter.bytes
    return samples.map((one) =>
      one.path === storeDir && evictable !== undefined ? { ...one, evictable } : one,
    )
  })
  const measure = () => {
    measured = {
      ...usage.read(),
      disks: [...disks()],
      ...(firewallFault && { firewall_fault: firewallFault() }),
    }
    if (prefetches.size) measured.prefetches = structuredClone([...prefetches.values()])
    load.note(measured, disks())
    return measured
  }
  const gpuUse = (uuid: string) => measured?.gpus.find((gpu) => gpu.uuid === uuid)
  // The first reading may have begun before this call.
  const readGpu = async (uuid: string) => (await gpus.read().then(() => gpus.read())).usage.get(uuid)
  const leases = new LeaseGuard({
    cluster,
    dataDir,
    dockerSocket: docker ? (dockerSocket ?? defaultDockerSocket) : null,
    log,
  })
  const renewals = started.add(new Renewals({ cluster, clock: sinceBoot }), (it) => it.stop())
  const renew = async () => {
    const renewedAt = leases.hasLeases() ? await renewals.ask() : undefined
    if (renewedAt !== undefined) leases.heard(renewedAt)
  }
  let confirmed: { readonly at: number; readonly index: number } | undefined
  const confirm = async () => {
    const { isLeader } = cluster.status()
    // Heartbeat responses confirm a follower's state, so it needs a barrier only when they stop.
    if (!isLeader && (cluster.staleMs() ?? Infinity) < heartbeatSilenceMs) return
    const requestedAt = sinceBoot()
    await cluster.barrier()
    if (isLeader && cluster.status().isLeader)
      confirmed = { at: requestedAt, index: cluster.status().applied }
  }
  const heartbeat = new Heartbeat({
    peers,
    addresses,
    self: cluster.self.node,
    leader: () => cluster.status().leader,
    nodes: () => [...nodes().keys()],
    voters: () => [...cluster.status().voters, ...cluster.status().leaving].map(nodeIdOf),
    usage: measure,
    clock: () => performance.now(),
    lease: {
      office: () => (confirmed ? { ageMs: sinceBoot() - confirmed.at, index: confirmed.index } : null),
      told: (ageMs, index) => cluster.told(ageMs, index),
      heard: (at) => leases.heard(at),
      unheard: () => void renew(),
      sinceBoot,
    },
    log,
  })
  const { formerly = [] } = folder.identity
  const network = isLoopback(address.host) ? 'host' : 'auto'
  let sandbox: DockerSandbox | undefined
  let health: NodeHealth | undefined
  if (engine && images) {
    // A simulated GPU has no device that a container could get.
    const devices = () => (demoGpus ? { ...gpus.state, gpus: [] } : gpus.state)
    const tools = await installTools(join(dataDir, 'node', 'tools'), (program, error) =>
      log.info(
        { cause: String(error) },
        `containers cannot use the host's ${program}, so images need their own`,
      ),
    ).catch((error: unknown) => log.warn({ err: error }, 'failed to install the tools for containers'))
    const suspendTest =
      attachment &&
      tools &&
      new SuspendTest({
        cluster,
        log,
        readGpu,
        startContainer: async (uuid) =>
          probe.start(await engine.client(), await attachment.request([uuid]), uuid, gpus.state, [
            tools,
            nodeBind,
          ]),
      })
    if (suspendTest)
      started.add(
        every(period(10_000), () => suspendTest.check(gpuUse)),
        (stop) => (stop(), suspendTest.cancel()),
      )
    const options = {
      freeGpus: async (uuids: readonly string[]) => suspendTest?.cancel(uuids),
      binds: tools ? [tools] : [],
      engine,
      owner,
      formerly,
      defaultImage,
      network,
      images: images.engine,
      devices,
      attachment,
      subnets: hostNetwork.subnets,
      firewall: () => ({
        network: policyOf(cluster.state()).network,
        agentPorts: [address.port, address.gatewayPort],
      }),
    } as const
    const docker = new DockerRuntime(options)
    runtimes.push(started.add(docker, (it) => it.close()))
    void docker.prepare()
    firewallFault = watchFirewall({ started, log }, cluster, docker)
    health = new NodeHealth({
      cluster,
      selfTest: docker.selfTest,
      imageDirectory: () => layersFolder([docker]),
      log,
    })
    started.add(
      every(period(5000), () => void health?.watch()),
      (stop) => stop(),
    )
    sandbox = new DockerSandbox({
      engine,
      network: () => docker.isolatedNetwork(),
      directory: join(storeDir, 'sandbox'),
      space,
    })
  }
  if (providedHost.runtimes) runtimes.push(...providedHost.runtimes)
  else if (processRuntime)
    runtimes.push(new ProcessRuntime({ folder: join(dataDir, 'processes'), gpu: (uuid) => gpus.gpu(uuid) }))
  const folders = new AttemptFolders(storeDir)
  const unsaved = new UnsavedDirectories(dataDir, storeDir)
  const remote = new RemoteRuntime({ cluster, submitters, folders, space, log })
  runtimes.push(started.add(remote, (it) => it.close()))
  const connector = started.add(new Connector({ cluster, self, addresses, ports }), (it) => it.close())
  gate.forget = (member) => connector.forget(member)
  gate.tunnel = (socket, member) => void connector.accept(socket, member)
  return {
    engine,
    ports,
    agentPorts,
    remote,
    connector,
    reporter,
    heartbeat,
    runtimes,
    images,
    sandbox,
    health,
    leases,
    renewals,
    confirm,
    uses,
    activities,
    cacheMeter,
    transfers,
    prefetches,
    unsentReports,
    syncRequests,
    liveEventFiles: new LiveEventFiles(cluster),
    syncNow: serveSyncRequests(cluster, syncRequests),
    unsaved,
    unsavedAccess: new UnsavedAccess(cluster, unsaved, blobs),
    gpuUse,
    readGpu,
    usage: () => measured,
    load,
  }
}

function gpuWatch(
  { sharedGpus, foreignGpuMemory, demoGpus }: AgentOptions,
  node: string,
  runtimes: readonly Runtime[],
  attachment: GpuAttachment | undefined,
  onChange: () => void,
): GpuWatch {
  const owners = new ProcessOwners({
    ours: () => oursOn(runtimes),
    threshold: foreignGpuMemory ?? defaultThreshold,
  })
  const kernel = new KernelLog()
  return new GpuWatch({
    vendors: demoGpus ? { nvidia: simulatedGpus(node, demoGpus) } : { nvidia: nvidia(), amd: amd() },
    attached: attachedGpus,
    attachment,
    owners: (devices) => owners.of(devices),
    kernelFaults: () => kernel.faults(),
    ...(sharedGpus ? { shared: sharedGpus } : {}),
    onChange,
  })
}

export type Host = Awaited<ReturnType<typeof openHost>>
