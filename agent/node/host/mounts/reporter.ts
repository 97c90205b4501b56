import pLimit, { type LimitFunction } from 'p-limit'
import type { Logger } from 'pino'
import { isFinal, isWithin } from '../../../../contract/index.ts'
import { limits } from '../../../../contract/api/limits.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { allEndpoints, replicasOf } from '../../../state/resources/endpoints.ts'
import {
  isStorageKey,
  parsePathKey,
  pathKey,
  pathKeysOf,
  storageKey,
} from '../../../state/scheduling/host-paths.ts'
import type { PathStatus } from '../../../state/nodes/rows.ts'
import { policyOf } from '../../../state/settings/policy.ts'
import type { State } from '../../../state/state.ts'
import { versionOf } from '../../../state/resources/models.ts'
import type { Blobs } from '../../../store/store.ts'
import { storageRoots } from '../../../state/volumes/queries.ts'
import { period } from '../../../time/time-scale.ts'
import { identityOf, registeredFiles } from './model-request.ts'
import type { PathResolver } from './resolver.ts'
import { statusOf } from './statuses.ts'
import type { PathRequest } from './walker.ts'

export interface PathReporterOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'propose' | 'onApplied'>
  readonly resolver: Pick<PathResolver, 'resolve'>
  readonly blobs: Pick<Blobs, 'open'>
  readonly log: Pick<Logger, 'debug'>
}

/** Keeps one log entry small. */
const changesPerEntry = 256

/** Reports which host paths this node has: new ones at once, and all of them every 15 seconds. */
export class PathReporter {
  readonly #options: PathReporterOptions
  readonly #stop = new AbortController()
  /** Whether a check of the unreported paths, or of all paths, is waiting to run. */
  #due: 'new' | 'all' | undefined
  #running: Promise<void> | undefined
  /** The comparisons of models that are queued or in progress, by key, and each user's queue. */
  readonly #comparisons = new Map<string, Promise<void>>()
  readonly #queues = new Map<string, LimitFunction>()

  constructor(options: PathReporterOptions) {
    this.#options = options
  }

  start(): void {
    const { cluster } = this.#options
    const timer = setInterval(() => this.#wake('all'), period(15_000))
    const unsubscribe = cluster.onApplied(({ changed }) => {
      const { workloads } = cluster.state()
      const hasMounts = [...(changed.get('workloads') ?? [])]
        .flatMap((id) => workloads.get(id) ?? [])
        .some((row) => pathKeysOf(row).length)
      if (hasMounts || changed.has('policy') || changed.get('nodes')?.has(cluster.self.node))
        this.#wake('new')
    })
    this.#stop.signal.addEventListener('abort', () => {
      clearInterval(timer)
      unsubscribe()
    })
    this.#wake('all')
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#running
    await Promise.all(this.#comparisons.values())
  }

  #wake(which: 'new' | 'all'): void {
    if (this.#due !== 'all') this.#due = which
    this.#running ??= this.#run()
  }

  async #run(): Promise<void> {
    for (let which; (which = this.#due) && !this.#stop.signal.aborted;) {
      this.#due = undefined
      await this.#check(which).catch((err: unknown) =>
        this.#options.log.debug({ err }, "failed to report the node's host paths"),
      )
    }
    this.#running = undefined
  }

  async #check(which: 'new' | 'all'): Promise<void> {
    const { cluster } = this.#options
    const { node } = cluster.self
    const state = cluster.state()
    const known = state.nodes.get(node)?.paths ?? {}
    const wanted = wantedPaths(state, node)
    const keys = [...wanted].filter((key) => which === 'all' || !known[key])
    const models = new Set(keys.filter((key) => parsePathKey(key).model && known[key] !== 'found'))
    for (const key of models) this.#compare(key)
    const found = await this.#statuses(
      state,
      keys.filter((key) => !models.has(key)),
    )
    const unwanted = which === 'all' ? Object.keys(known).filter((key) => !wanted.has(key)) : []
    const changes = [
      ...[...found].filter(([key, status]) => known[key] !== status),
      ...unwanted.map((key) => [key, null] as const),
    ]
    for (let at = 0; at < changes.length; at += changesPerEntry) {
      const some = Object.fromEntries<PathStatus | null>(changes.slice(at, at + changesPerEntry))
      await cluster.propose({ type: 'node.paths', node, changes: some }, { kind: 'node', node })
    }
  }

  /** A model has hundreds of files, and symlinks can make each one slow. Only its own user waits for that. */
  #compare(key: string): void {
    if (this.#comparisons.has(key)) return
    const { cluster, log } = this.#options
    const { node } = cluster.self
    const { user } = parsePathKey(key)
    const queue = this.#queues.get(user) ?? pLimit(1)
    this.#queues.set(user, queue)
    const report = async () => {
      this.#stop.signal.throwIfAborted()
      const status = (await this.#statuses(cluster.state(), [key])).get(key)
      if (status && status !== cluster.state().nodes.get(node)?.paths?.[key])
        await cluster.propose(
          { type: 'node.paths', node, changes: { [key]: status } },
          { kind: 'node', node },
        )
    }
    const done = queue(report)
      .catch((err: unknown) => log.debug({ err }, 'failed to compare the files of a model'))
      .finally(() => this.#comparisons.delete(key))
    this.#comparisons.set(key, done)
  }

  async #statuses(state: State, keys: readonly string[]): Promise<Map<string, PathStatus>> {
    const allowed = policyOf(state).mounts
    const requests = new Map<string, PathRequest>()
    for (const key of keys) {
      const { user: name, path } = parsePathKey(key)
      if (isStorageKey(key)) {
        requests.set(key, { root: path, path })
        continue
      }
      const root = allowed.find((rule) => isWithin(path, rule.path))?.path
      const user = name ? await identityOf(state, name) : undefined
      if (root) requests.set(key, { root, path, user, ...(await this.#modelOf(state, key)) })
    }
    // A path that the policy no longer allows counts as found, so that its task is placed and fails with that reason.
    const statuses = new Map<string, PathStatus>(keys.map((key) => [key, 'found']))
    if (!requests.size) return statuses
    const results = await this.#options.resolver.resolve([...requests.values()], this.#stop.signal)
    for (const [at, [key, request]] of [...requests].entries()) {
      const status = statusOf(state, request, results[at] ?? { status: 'missing' })
      // Only the volumes are mounted, so their storage may contain the agent's data directory.
      if (status !== 'forbidden' || !isStorageKey(key)) statuses.set(key, status)
    }
    return statuses
  }

  /** Once a model's files are found, only its path is watched. Every start checks the files again. */
  async #modelOf(state: State, key: string): Promise<Pick<PathRequest, 'model'>> {
    const { cluster, blobs, log } = this.#options
    const version = versionOf(state, parsePathKey(key).model ?? '')
    if (!version || state.nodes.get(cluster.self.node)?.paths?.[key] === 'found') return {}
    try {
      return { model: { files: await registeredFiles(blobs, version.tree) } }
    } catch (err) {
      // The task's start tries again, and reports the error.
      log.debug({ err }, 'failed to read the file list of a model')
      return {}
    }
  }
}

/** Returns the keys of the allowed directories, of the storage of volumes, and of the paths that the oldest active workloads of each user mount. */
function wantedPaths(state: State, node: string): Set<string> {
  const allowed = policyOf(state).mounts.map(({ path }) => pathKey(path))
  const active = [...state.workloads.values()]
    .filter((row) => (row.spec.mounts ?? row.spec.models) && !isFinal(row.state))
    .toSorted((a, b) => (a.created_at + a.id < b.created_at + b.id ? -1 : 1))
  // An idle endpoint would otherwise wake on whichever node reports its paths first.
  const served = allEndpoints(state).flatMap(({ id, spec }) => {
    const last = replicasOf(state, id).findLast(({ task }) => task.node)
    return !spec.stopped && last?.state === 'stopped' && last.task.node === node ? last.workload : []
  })
  const mounted = [...Map.groupBy([...active, ...served], ({ owner }) => owner).values()].flatMap((rows) =>
    [...new Set(rows.flatMap(pathKeysOf))].slice(0, limits.hostPathsPerUser),
  )
  const storages = storageRoots(state).map(storageKey)
  return new Set([...allowed, ...storages, ...mounted])
}
