import { join } from 'node:path'
import type { Logger } from 'pino'
import type { RuntimeName } from '../../contract/index.ts'
import { isLoopback } from '../net/listen-address.ts'
import { limitWarningController } from '../controllers/limit-warnings.ts'
import { checkController } from '../controllers/checks.ts'
import { holdUpShutdown, isHostStopping } from '../daemon/host-shutdown.ts'
import { drainController } from '../controllers/drains.ts'
import { remoteController } from '../controllers/remote.ts'
import { endpointController } from '../kinds/endpoint/controller.ts'
import { startYielder } from '../kinds/endpoint/yielder.ts'
import { mayExpire } from '../cluster-interface/clock-check.ts'
import { buildController } from '../kinds/environment/controller.ts'
import { volumeController } from '../kinds/volume/controller.ts'
import { ControllerRunner } from '../controllers/runner.ts'
import { startRetention } from '../store/upkeep/retention.ts'
import { startMaintenance } from '../tracking/maintenance.ts'
import { upgradeController } from '../upgrade/coordinator.ts'
import { startLevelRaise } from '../migrations/manual-upgrade.ts'
import { startArchivist } from '../controllers/archivist.ts'
import { forgetFounding, readFounding } from '../cluster/join/create-cluster.ts'
import { keepFresh } from '../cluster/freshness.ts'
import { startLivenessLog } from '../cluster/liveness-log.ts'
import type { DataFolder } from '../store/data-directory/data-folder.ts'
import { serveMissingStores } from '../store/data-directory/missing-stores.ts'
import type { Member } from '../cluster/member.ts'
import { Membership } from '../cluster/membership.ts'
import { type NodeWatch, startNodeWatch } from '../controllers/node-watch/watch.ts'
import { theCluster } from '../state/state.ts'
import { departure } from '../cluster/departure.ts'
import type { Monitor } from '../monitoring/monitor.ts'
import { appendNotes } from '../node/attempt/notes.ts'
import { NodeReconciler } from '../node/reconcile.ts'
import { startForecaster } from '../plan-loop/forecaster.ts'
import { Planner } from '../plan-loop/planner.ts'
import { surroundingsOf } from '../scheduler/surroundings.ts'
import { Replicator } from '../store/upkeep/replicator.ts'
import { RepairAndGc } from '../store/upkeep/repair-and-gc.ts'
import { formatAddress } from '../net/host-port.ts'
import { taskHost } from '../node/runtimes/docker/spec.ts'
import type { AgentContext } from './context.ts'
import type { Core } from './cluster.ts'
import type { Host } from './node.ts'
import type { BlobStores } from './blob-stores.ts'
import type { Services } from './services.ts'
import type { Stores } from './stores.ts'
import { openUpgrade } from './upgrade.ts'
import type { Wire } from './peers.ts'
import { OutputMover } from '../store/upkeep/output-mover.ts'
import { notificationController } from '../kinds/notification/controller.ts'
import { scheduleController } from '../kinds/schedule/controller.ts'
import { resetRequestedPassword } from './password-reset.ts'
import { ImageBuilder } from '../node/image-build/builder.ts'
import { startWarningWatch } from '../api/warnings/watch.ts'
import { subjectOfName } from '../api/access/image-prefixes.ts'
import { startFallbacks } from '../plan-loop/fallbacks.ts'

/** Starts the background work, after all parts have been created. */
export async function start(
  context: AgentContext,
  { space }: Stores,
  { peers }: Wire,
  core: Core,
  blobStores: BlobStores,
  host: Host,
  monitor: Monitor,
  { services, loopback }: { services: Services; loopback: string | undefined },
) {
  const { folder, options, log, onFatal, started, address } = context
  const { reporter, heartbeat, images, leases, renewals, confirm } = host
  const { cluster, raft, roster, handover, voters, sealer, tracking } = core
  started.add(heartbeat, (it) => it.stop()).start()
  started.add(
    onLeader(cluster, () => void heartbeat.leaderChanged()),
    (off) => off(),
  )
  serveMissingStores(cluster.peers)
  const founded = found(folder, cluster)
  founded.catch(onFatal)
  resetRequestedPassword(folder.path, cluster, services.users).catch((err: unknown) =>
    log.error({ err }, 'failed to reset the password'),
  )
  started.add(keepFresh(confirm), (it) => it.stop())
  const { replaceVoterAfterMs: replaceAfterMs } = options
  const membership = { cluster, raft, handOverKey: (node: string) => handover.give(node), log }
  voters.membership = started.add(
    new Membership({ ...membership, ...(replaceAfterMs ? { replaceAfterMs } : {}) }),
    (it) => it.stop(),
  )
  started.add(startLivenessLog(cluster, log), (it) => it.stop())
  const sinceRenewed = (node: string) => renewals.sinceRenewed(node)
  const nodeWatch = started.add(startNodeWatch({ cluster, log, sinceRenewed }), (it) => it.stop())
  const isServer = !folder.identity.tie_breaker
  if (isServer) startServerWork(context, core, blobStores, monitor, services, nodeWatch)
  started.add(reporter, (it) => it.stop())
  void founded.then(() => reporter.start())
  if (images) started.add(images, (it) => it.stop()).start()
  tracking.spool.onRefusal = ({ task, attempt }, { detail, hint }) =>
    void appendNotes({ ...blobStores, log }, task, attempt, [
      ['Some logged data was not stored.', detail, hint].filter(Boolean).join(' '),
    ])
  services.runs.onProgress = (task) => host.activities.get(task)?.wrote(Date.now())
  const reconciler = new NodeReconciler({
    cluster,
    ...blobStores,
    ...host,
    space,
    diskFloor: options.diskFloor,
    dataDir: folder.path,
    storeDir: folder.store,
    api: { url: (runtime) => apiFor(runtime, address, loopback), caFile: join(folder.path, 'tls', 'ca.pem') },
    nodeId: cluster.self.node,
    tracking: {
      live: host.liveEventFiles,
      log: (task, points, part, params, logger = 'tensorboard') =>
        services.runs.logForTask(task, points, part, params, logger),
      media: (...args) => services.runMedia.logForTask(...args),
      warn: (...args) => services.runMedia.warnForTask(...args),
      rewind: (...args) => services.runs.rewindForTask(...args),
      flush: (task, signal) => tracking.spool.flush(task, signal),
      startTensorBoard: (workload) => services.tensorBoards.startWith(workload),
    },
    imageBuilder: images
      ? new ImageBuilder({ ...images, cluster, images: services.images, subjectOfName, log })
      : undefined,
    secretFor: (request) => sealer.forTask(request),
    recordMisses: ({ id: task, workload, attempt }, misses) =>
      services.mirror
        .report({ kind: 'task', task, workload, attempt }, misses)
        .catch((err: unknown) => log.warn({ err, task }, 'failed to record the misses of a build')),
    resultsOf: (task) => tracking.resultsOf(task),
    log,
  })
  started.add(reconciler, (it) => it.flush().then(() => it.stop()))
  started.add(leases, (it) => it.stop()).start()
  await holdUpShutdown(log, folder.store === folder.path ? undefined : folder.store)
  if (isServer) await reconciler.start()
  void host.cacheMeter.run((signal) => reconciler.evictableBytes(signal), log)
  const { replaced } = await openUpgrade(context, core, blobStores)
  started.add(cluster, (it) => handOver(it, log))
  started.add(heartbeat, (it) => it.announceRestart())
  started.add(reconciler, async () => {
    if (await isHostStopping()) await Promise.all([heartbeat.announceShutdown(), reconciler.shutDown()])
  })
  const removed = departure({ folder, roster, peers, endTasks: () => reconciler.endAll(), log })
  removed.catch(onFatal)
  return { founded, removed, replaced }
}

/** Starts the scheduler, the controllers and the upkeep of data. A tie-breaker leads only until a server can take over. */
function startServerWork(
  { log, started }: AgentContext,
  { cluster, loads, tracking }: Core,
  blobStores: BlobStores,
  monitor: Monitor,
  services: Services,
  nodeWatch: NodeWatch,
): void {
  const controllers = [
    drainController,
    checkController(),
    limitWarningController,
    remoteController(cluster),
    services.afterController,
    services.flowController,
    services.backups.controller,
    volumeController,
    buildController(() => mayExpire(cluster)),
    endpointController(loads, services.endpoints.follow),
    scheduleController(cluster, services.experiments),
    notificationController(services.notifications),
    upgradeController(cluster, log),
  ]
  started.add(startFallbacks(cluster, log), (it) => it.stop())
  started.add(startYielder(cluster, loads, log), (it) => it.stop())
  started.add(new ControllerRunner({ cluster, controllers, log }), (it) => it.stop())
  for (const chore of startRetention({ cluster, tracking, blobs: blobStores.blobs }, services.trash, log))
    started.add(chore, (it) => it.stop())
  started.add(startLevelRaise(cluster, log), (it) => it.stop())
  started.add(startArchivist({ cluster, log }), (it) => it.stop())
  for (const chore of startMaintenance(cluster, tracking, log)) started.add(chore, (it) => it.stop())
  const surroundings = () => ({ ...surroundingsOf(cluster, Date.now), replaceable: nodeWatch.replaceable() })
  started.add(new Planner({ cluster, surroundings, log, meter: monitor.planner }), (it) => it.stop())
  const historyOf = (node: string) =>
    services.nodes.load({ kind: 'system' }, node, { span: '30d', every: 3600 })
  started.add(startWarningWatch({ cluster, log, historyOf }), (it) => it.stop())
  started.add(startForecaster(cluster, log), (it) => it.stop())
  started.add(new RepairAndGc({ cluster, ...blobStores, tracking, log }), (it) => it.stop()).start()
  const { blobs, scrubber } = blobStores
  started.add(new Replicator({ cluster, blobs, tracking, scrubber, log }), (it) => it.stop()).start()
  started.add(scrubber, (it) => it.stop()).start()
  started.add(new OutputMover({ cluster, ...blobStores, log }), (it) => it.stop())
}

/** Calls `changed` when the leader changes or is lost. Returns a function that unsubscribes. */
function onLeader(cluster: Pick<Member, 'status' | 'onStatus'>, changed: () => void): () => void {
  let known = cluster.status().leader
  return cluster.onStatus(({ leader }) => {
    if (leader === known) return
    known = leader
    changed()
  })
}

/** Transfers leadership. If that fails, the other nodes hold an election after their timeout. */
async function handOver(cluster: Member, log: Logger): Promise<void> {
  const node = await cluster.handOver().catch((err: unknown) => {
    log.warn({ err }, 'failed to transfer leadership; the other nodes will elect a new leader')
  })
  const name = node && cluster.state().nodes.get(node)?.name
  if (node) log.info({ node }, `transferred leadership to ${name ?? node}`)
}

/** Returns the URL at which a task reaches its agent's API. */
function apiFor(
  runtime: RuntimeName,
  { host, port }: AgentContext['address'],
  loopback: string | undefined,
): string {
  if (runtime === 'docker' && !isLoopback(host)) return `https://${taskHost}:${port}`
  if (loopback) return loopback.replace('localhost', '127.0.0.1')
  const here = host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host
  return `https://${formatAddress(here, port)}`
}

/** Commits the command that creates the cluster. After a crash, the next start retries it. */
async function found(dataDirectory: DataFolder, cluster: Member): Promise<string | undefined> {
  const founding = await readFounding(dataDirectory.path)
  if (!founding) return undefined
  if (!cluster.state().cluster.has(theCluster))
    await cluster.propose(founding.command, { kind: 'system' }, { timeoutMs: 60_000 })
  await forgetFounding(dataDirectory.path)
  return founding.password
}
