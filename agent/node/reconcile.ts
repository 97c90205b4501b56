import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { setImmediate as immediate } from 'node:timers/promises'
import { holdsResources, type RuntimeName } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { Applied } from '../state/commands.ts'
import { tasksOn } from '../state/scheduling/allocations.ts'
import type { WorkloadRow, TaskRow } from '../state/state.ts'
import { servedTrees } from '../state/storage/served-files.ts'
import { limitOf } from '../state/workloads/queries.ts'
import { Caches } from './host/cache/caches.ts'
import { within } from './host/deadline.ts'
import { spendReserves } from '../store/space.ts'
import { DiskGuard } from './host/disk/guard.ts'
import { layersFolder } from './watch/disk-recovery.ts'
import { type Levels, readLevels } from './host/disk/usage.ts'
import { removeTree } from './host/files.ts'
import { attemptKey } from './attempt/key.ts'
import { missingRuntime } from './runtimes/missing-runtime.ts'
import { unpin } from './host/mounts/pins.ts'
import { PathReporter } from './host/mounts/reporter.ts'
import { PathResolver } from './host/mounts/resolver.ts'
import { isOccupied, maybeOccupied } from './occupied.ts'
import { allVolumes, isDirty } from '../state/volumes/queries.ts'
import { Flushes } from './host/flushes.ts'
import { bootId } from './host/proc.ts'
import type { Found, Observed, Runtime } from './attempt/runtime.ts'
import { endForShutdown } from './shutdown.ts'
import { Sweeper } from './sweep.ts'
import { TaskRunner } from './task-runner.ts'
import { type Taken, graceOf } from './attempt/attempt.ts'
import { defaultTiming, type NodeServices, type RunnerTiming } from './attempt/context.ts'
import type { StopOrder } from './watch/stopper.ts'
import type { RunnerContext } from './attempt/context.ts'
import { AttemptFolders } from './attempt/folders.ts'
import { AttemptRecords, bootOf, newRecord } from './attempt/records.ts'
import { TreeCache } from './host/cache/tree-cache.ts'
import { Prefetcher, type PrefetcherOptions } from './prefetch/prefetcher.ts'
import { diskOf } from './prefetch/space.ts'
import { Reports } from './attempt/reports.ts'
import { Volumes } from './volumes/volumes.ts'
import { UnsavedDirectories } from './attempt/unsaved-directories.ts'
import { UnsavedReconciler } from './outputs/unsaved/reconcile.ts'
import { hostUserOf } from '../state/users/user-ids.ts'
import { unreportedBlobs } from './outputs/unreported.ts'

export interface ReconcilerOptions extends NodeServices, Pick<PrefetcherOptions, 'images' | 'prefetches'> {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'propose' | 'barrier' | 'onApplied' | 'onStatus'> &
    RunnerContext['cluster']
  /** Overrides the free bytes below which a disk takes no new work. */
  readonly diskFloor?: number | undefined
  /** Reads the free disk space; a test may pretend. */
  readonly diskLevels?: () => Levels
  readonly unsaved?: UnsavedDirectories
  readonly runtimes: readonly Runtime[]
  readonly dataDir: string
  /** Holds the working directories and the caches. The default is `dataDir`. */
  readonly storeDir?: string
  /** How the tasks of a runtime reach this agent, and the CA to trust when that is HTTPS. */
  readonly api: { readonly url: (runtime: RuntimeName) => string; readonly caFile?: string }
  readonly nodeId: string
  readonly timing?: Partial<RunnerTiming>
  /** The interval between periodic passes, in ms. */
  readonly periodMs?: number
}

interface Running {
  readonly runner: TaskRunner
  readonly done: Promise<void>
  readonly gpus: readonly string[]
  readonly isRemote: boolean
}

interface Desired {
  readonly task: TaskRow
  readonly workload: WorkloadRow
}

/**
 * Makes the host run what the replicated state assigns to this node. It is level-triggered, and runs on every change
 * and periodically, so a missed event or a killed agent loses nothing.
 */
export class NodeReconciler {
  readonly #options: ReconcilerOptions
  readonly #records: AttemptRecords
  readonly #directories: AttemptFolders
  readonly #reports: Reports
  readonly #sweeper: Sweeper
  readonly #unsaved: UnsavedDirectories
  readonly #unsavedReconciler: UnsavedReconciler
  readonly #trees: TreeCache
  readonly #prefetcher: Prefetcher
  readonly #diskGuard: DiskGuard
  readonly #caches: Caches
  readonly #volumes: Volumes
  readonly #paths: PathResolver
  readonly #pathReporter: PathReporter
  readonly #runners = new Map<string, Running>()
  /** Ids of the tasks placed here. */
  readonly #mine = new Set<string>()
  /** The last error of each runtime that is not responding. */
  readonly #unresponsive = new Map<RuntimeName, string>()
  #unsubscribe: () => void = () => undefined
  #timer: NodeJS.Timeout | undefined
  #passing: Promise<void> | undefined
  #freeing: Promise<void> | undefined
  /** The directory of the containers' writable layers, once the engine has named it. */
  #layers: string | undefined
  #woken = false
  #sweepDue = true
  #stopped = false
  #isShuttingDown = false
  readonly #began = performance.now()

  constructor(options: ReconcilerOptions) {
    const { cluster, dataDir, storeDir = dataDir, log } = options
    this.#options = options
    this.#records = new AttemptRecords(path.join(dataDir, 'node'))
    this.#directories = new AttemptFolders(storeDir)
    const saves = { blobs: options.blobs, folders: this.#directories, records: this.#records }
    options.blobs.addLeaseSource(() => unreportedBlobs(saves))
    this.#trees = new TreeCache(storeDir, this.#records, options.space, options.blobs.files)
    this.#trees.retained = () => servedTrees(cluster.state())
    this.#prefetcher = new Prefetcher({
      ...options,
      node: options.nodeId,
      trees: this.#trees,
      folders: this.#directories,
      diskOf: (directory) => diskOf(directory, options.diskFloor),
      imageDirectory: () => layersFolder(options.runtimes),
    })
    this.#reports = new Reports(cluster, log)
    const levels = () => readLevels(this.#directories.root, this.#layers, options.diskFloor)
    this.#diskGuard = new DiskGuard(options.diskLevels ?? levels, this.#timing.room, {
      reclaim: () => this.#prefetcher.reclaim().then(() => this.#caches.reclaim()),
      onJudged: async () => void (await spendReserves([dataDir, storeDir])),
    })
    this.#caches = new Caches({
      tasks: this.#directories.root,
      diskGuard: this.#diskGuard,
      hasTasks: (user) => [...this.#desired().values()].some(({ workload }) => hostUserOf(workload) === user),
      isDeleted: (user) => cluster.state().formerNames.has(`user:${user}`),
      measureMs: this.#timing.disk,
      log,
    })
    this.#paths = new PathResolver(dataDir)
    this.#pathReporter = new PathReporter({ cluster, resolver: this.#paths, blobs: options.blobs, log })
    const records = this.#records
    const folders = this.#directories
    const host = { node: options.nodeId, tasks: folders.root, scratch: this.#scratch, timing: this.#timing }
    this.#volumes = new Volumes({
      ...options,
      ...host,
      records,
      paths: this.#paths,
      diskGuard: this.#diskGuard,
    })
    const onEnded = () => void this.#wake()
    this.#unsaved = options.unsaved ?? new UnsavedDirectories(dataDir, storeDir)
    const files = { ...options, ...host, records, folders, unsaved: this.#unsaved }
    this.#sweeper = new Sweeper({ ...files, onEnded })
    this.#unsavedReconciler = new UnsavedReconciler(files)
  }

  /** Resolves after the first pass, which reattaches to running tasks. */
  async start(): Promise<void> {
    const { cluster, periodMs = 10_000 } = this.#options
    await this.#records.open()
    await this.#directories.open()
    await removeTree(this.#scratch)
    await mkdir(this.#scratch, { recursive: true, mode: 0o700 })
    await this.#caches.load()
    await this.#prefetcher.start()
    await this.#unsaved.load()
    if (this.#unsaved.records.size) this.#options.space.noteFailedSave?.()
    this.#pathReporter.start()
    this.#reconcileAll()
    this.#unsubscribe = cluster.onApplied((applied) => this.#onApplied(applied))
    this.#timer = setInterval(() => {
      this.#reconcileAll()
      this.#sweepDue = true
      void this.#wake()
      void this.#prefetcher.reclaim().then(() => this.#caches.tidy())
      void this.#trees.entries.flush()
      this.#volumes.reconcile()
    }, periodMs)
    this.#volumes.reconcile()
    await this.#wake()
  }

  /** Returns about how many bytes of the store directory are caches, which are evicted when its disk is low. */
  async evictableBytes(signal: AbortSignal): Promise<number> {
    return (await this.#trees.evictableBytes(signal)) + this.#caches.bytes
  }

  /** Detaches from all tasks and leaves them running. */
  async stop(): Promise<void> {
    this.#stopped = true
    clearInterval(this.#timer)
    this.#unsubscribe()
    for (const { runner } of this.#runners.values()) runner.leave()
    await this.#passing
    for (const { runner } of this.#runners.values()) runner.leave()
    await Promise.all([...this.#runners.values()].map(({ done }) => done))
    await this.#prefetcher.stop()
    await this.#pathReporter.stop()
    await this.#diskGuard.idle()
    await this.#caches.stop()
    await this.#volumes.stop()
    await this.#sweeper.stop()
    await this.#freeing
    await this.#unsavedReconciler.stop()
  }

  /** Stops the tasks on this host, which is shutting down, and starts no more. Jobs on compute clusters keep running. */
  async shutDown(): Promise<void> {
    this.#isShuttingDown = true
    const local = () =>
      [...this.#runners.values()].flatMap(({ runner, isRemote }) => (isRemote ? [] : runner))
    if (!local().length) return
    this.#options.log.info({ tasks: local().length }, 'the host is shutting down; stopping its tasks')
    await endForShutdown(local, this.#options.cluster)
  }

  /** Is called before the agent stops, so that a reboot is not taken for a crash. Never rejects. */
  async flush(): Promise<void> {
    const { cluster, nodeId, log } = this.#options
    const isUnsynced = allVolumes(cluster.state()).some(
      ({ status }) => status.node === nodeId && isDirty(status),
    )
    if (this.#isShuttingDown || this.#mine.size || isUnsynced)
      await new Flushes(this.#directories.root)
        .record()
        .catch((err: unknown) => log.warn({ err }, 'failed to write the files of tasks to disk'))
  }

  /** Stops all tasks after this node has left the cluster. Their files are not deleted. */
  async endAll(): Promise<void> {
    await this.stop()
    const observed = await this.#observe()
    for (const runtime of this.#options.runtimes)
      for (const found of observed.get(runtime.name) ?? [])
        if (!found.exit && found.startedAt !== null)
          await runtime.stop(found, 10).catch((error: unknown) => {
            this.#options.log.warn({ err: error, task: found.task }, 'failed to stop a task')
          })
    for (const { task, attempt } of await this.#directories.all())
      await unpin(this.#directories.of(task, attempt).pins).catch(() => undefined)
  }

  /** The reconciler's uptime, in ms. */
  get #age(): number {
    return performance.now() - this.#began
  }

  get #timing(): RunnerTiming {
    return { ...defaultTiming, ...this.#options.timing }
  }

  get #scratch(): string {
    return path.join(this.#options.storeDir ?? this.#options.dataDir, 'scratch')
  }

  #onApplied(applied: Applied): void {
    const { cluster } = this.#options
    const { tasks, workloads } = cluster.state()
    const tasksChanged = applied.changed.get('tasks') ?? new Set<string>()
    let ours = false
    for (const id of tasksChanged) {
      ours ||= this.#mine.has(id)
      this.#reconcileTask(id, tasks.get(id))
      ours ||= this.#mine.has(id)
      if (tasks.get(id)?.unsaved?.some(({ node, request }) => request && node === this.#options.nodeId))
        ours = this.#sweepDue = true
    }
    for (const id of applied.changed.get('workloads') ?? [])
      ours ||= workloads.get(id)?.tasks.some((task) => this.#mine.has(task)) ?? false
    if (ours) void this.#wake()
    if (applied.changed.has('resources')) this.#volumes.reconcile()
  }

  #reconcileAll(): void {
    this.#mine.clear()
    for (const { id } of tasksOn(this.#options.cluster.state(), this.#options.nodeId)) this.#mine.add(id)
  }

  #reconcileTask(id: string, row: TaskRow | undefined): void {
    if (row && row.node === this.#options.nodeId && holdsResources(row.state)) this.#mine.add(id)
    else this.#mine.delete(id)
  }

  /** Returns the attempts that the current state assigns to this node, by key. */
  #desired(): Map<string, Desired> {
    const { tasks, workloads } = this.#options.cluster.state()
    const desired = new Map<string, Desired>()
    for (const id of this.#mine) {
      const task = tasks.get(id)
      const workload = task && workloads.get(task.workload)
      if (workload) desired.set(attemptKey(id, task.attempt), { task, workload })
    }
    return desired
  }

  /** Starts a pass, or schedules another after the one in progress. */
  #wake(): Promise<void> {
    this.#woken = true
    this.#passing ??= this.#passes().finally(() => (this.#passing = undefined))
    return this.#passing
  }

  async #passes(): Promise<void> {
    // Whatever woke us, such as an entry being applied, finishes first.
    await immediate()
    while (this.#woken && !this.#stopped) {
      this.#woken = false
      try {
        await this.#pass()
      } catch (error) {
        this.#options.log.error({ err: error }, "failed to reconcile the node's tasks")
      }
    }
  }

  async #pass(): Promise<void> {
    const desired = this.#desired()
    for (const [key, { runner }] of this.#runners) {
      const wanted = desired.get(key)
      const order = wanted && this.#stopOrder(wanted)
      if (order) runner.stop(order)
      else if (!wanted && !runner.ending) runner.leave()
      if (wanted?.workload.kill_requested) runner.kill()
    }
    const missing = [...desired].filter(([key]) => !this.#runners.has(key))
    if (missing.length === 0 && !this.#sweepDue) return
    const unseen = await this.#unseen(missing, (key) => desired.has(key))
    // New attempts start concurrently, without waiting for the runtimes to list their existing ones.
    await Promise.all(unseen.map(([key, wanted]) => this.#take(key, wanted, noneOf(this.#options.runtimes))))
    const others = missing.filter(([key]) => !this.#runners.has(key))
    if (others.length === 0 && !this.#sweepDue) return
    const observed = await this.#observe()
    for (const [key, wanted] of others) await this.#take(key, wanted, observed)
    if (this.#sweepDue) await this.#sweep(observed)
  }

  /** Returns the attempts that certainly never started: no node has announced them, and this one has no record of them. */
  async #unseen(missing: readonly (readonly [string, Desired])[], wanted: (key: string) => boolean) {
    const first = missing.filter(
      ([, { task }]) => neverStarted(task) && !this.#unresponsive.has(task.runtime ?? 'docker'),
    )
    const known = await Promise.all(
      first.map(
        async ([, { task }]) =>
          (await this.#records.get(task.id, task.attempt)) || maybeOccupied(task, this.#records, wanted),
      ),
    )
    return first.filter((_, at) => !known[at])
  }

  async #observe(): Promise<Observed> {
    const observed = new Map<RuntimeName, readonly Found[]>()
    for (const runtime of this.#options.runtimes)
      try {
        observed.set(runtime.name, await within(30_000, runtime.list(), `the ${runtime.name} runtime`))
        this.#unresponsive.delete(runtime.name)
      } catch (error) {
        this.#reportUnresponsive(runtime.name, error instanceof Error ? error.message : String(error))
      }
    return observed
  }

  /** Logs only when the cause changes, because a missing engine is polled every few seconds. */
  #reportUnresponsive(runtime: RuntimeName, why: string): void {
    if (this.#unresponsive.get(runtime) === why) return
    this.#unresponsive.set(runtime, why)
    this.#options.log.warn({ runtime, why }, 'a runtime is not responding')
  }

  async #take(key: string, { task, workload }: Desired, observed: Observed): Promise<void> {
    const name = task.runtime ?? 'docker'
    const known = this.#options.runtimes.find((one) => one.name === name)
    const record = await this.#records.get(task.id, task.attempt)
    const fresh = task.state === 'Starting' && !record
    // If the attempt may be running, wait for its runtime to respond. After a reboot nothing is running, so that wait is
    // limited.
    const over = bootOf(task, record) !== bootId() && this.#age > this.#timing.startPatience
    if (!observed.has(name) && (known || !fresh) && !over) return
    const found = observed.get(name)?.find((one) => attemptKey(one.task, one.attempt) === key)
    if (fresh && (await this.#mustWait(task, observed))) {
      this.#sweepDue = true
      return
    }
    const { cluster } = this.#options
    // The time limit can be extended while the task runs.
    const limitSeconds = () =>
      limitOf(cluster.state(), cluster.state().workloads.get(workload.id) ?? workload)
    const taken: Taken = {
      task,
      workload,
      record: record ?? newRecord(task, name, found),
      found,
      limitSeconds,
    }
    if (!record) await this.#records.put(taken.record)
    if (!this.#isShuttingDown) this.#run(key, known ?? missingRuntime(name), taken)
  }

  /** Returns whether an abandoned attempt must end before this task can start. */
  async #mustWait(task: TaskRow, observed: Observed): Promise<boolean> {
    const desired = this.#desired()
    // An abandoned attempt may still be starting, in which case the runtime does not list it yet.
    const leaving = [...this.#runners].some(
      ([key, { runner, gpus }]) =>
        !desired.has(key) && !runner.ending && gpus.some((uuid) => task.gpus.includes(uuid)),
    )
    if (leaving) return true
    return isOccupied(task, observed, this.#records, (key) => desired.has(key))
  }

  #run(key: string, runtime: Runtime, taken: Taken): void {
    const { api, nodeId } = this.#options
    if (!this.#layers) void layersFolder([runtime]).then((directory) => (this.#layers ??= directory))
    const runner = new TaskRunner(
      {
        ...this.#options,
        runtime,
        api: { url: api.url(runtime.name), caFile: api.caFile },
        records: this.#records,
        folders: this.#directories,
        unsaved: this.#unsaved,
        reports: this.#reports,
        trees: this.#trees,
        prefetcher: this.#prefetcher,
        diskGuard: this.#diskGuard,
        caches: this.#caches,
        volumes: this.#volumes,
        paths: this.#paths,
        node: nodeId,
        scratch: this.#scratch,
        timing: this.#timing,
      },
      taken,
    )
    const order = this.#stopOrder(taken)
    if (order) runner.stop(order)
    const done = runner.run().finally(() => {
      this.#runners.delete(key)
      // The runner may have detached or failed to clean up, so reconcile again.
      this.#sweepDue ||= !runner.isCleanedUp
      if (!this.#stopped) void this.#wake()
    })
    this.#runners.set(key, { runner, done, gpus: taken.task.gpus, isRemote: runtime.name === 'remote' })
    if (this.#stopped) runner.leave()
  }

  /** Stops and cleans up abandoned attempts. Does nothing unless the local state is confirmed to be current. */
  async #sweep(observed: Observed): Promise<void> {
    try {
      await this.#options.cluster.barrier()
    } catch {
      return
    }
    this.#sweepDue = false
    this.#reconcileAll()
    const desired = this.#desired()
    await this.#sweeper.sweep(observed, (key) => desired.has(key) || this.#runners.has(key))
    this.#freeing ??= this.#freeDisk()
      .catch((err: unknown) => this.#options.log.warn({ err }, 'failed to delete unused files'))
      .finally(() => (this.#freeing = undefined))
  }

  async #freeDisk(): Promise<void> {
    const { cluster } = this.#options
    await this.#trees.evict()
    await this.#unsavedReconciler.reconcile()
    const node = cluster.self.node
    const datasets = (await this.#trees.datasets()).slice(0, 1000)
    if (datasets.join() !== (cluster.state().nodes.get(node)?.datasets ?? []).join())
      await cluster.propose({ type: 'node.datasets', node, datasets }, { kind: 'node', node })
  }

  /** Returns why the task must stop, if it must. A requested stop is final, so it takes precedence over an eviction. */
  #stopOrder({ task, workload }: Desired): StopOrder | undefined {
    const graceSeconds = workload.kill_requested ? 0 : graceOf(workload, this.#timing)
    if (!workload.stop_requested)
      return task.evict && !task.evict.suspend
        ? { cause: 'evicted', graceSeconds: task.evict.grace_seconds }
        : undefined
    const { tasks } = this.#options.cluster.state()
    const peerFailed = !workload.spec.array && workload.tasks.some((id) => tasks.get(id)?.state === 'Failed')
    return { cause: peerFailed ? 'peer_failed' : 'requested', graceSeconds }
  }
}

const neverStarted = ({ state, attempt, token_sha256 }: TaskRow) =>
  state === 'Starting' && attempt === 1 && !token_sha256

const noneOf = (runtimes: readonly Runtime[]): Observed => new Map(runtimes.map(({ name }) => [name, []]))
