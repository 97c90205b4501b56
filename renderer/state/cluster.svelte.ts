import type { Cluster, Event, ExperimentSummary, WatchEvent } from '../../contract/api/objects.ts'
import type { Node } from '../../contract/cluster/nodes.ts'
import { experimentOfTask } from '../../contract/workload/tasks.ts'
import { type Api, problemFrom } from '../api/client.ts'
import { sleep } from '../api/retry.ts'
import { applied, emptySnapshot, listed, type Snapshot } from './snapshot.ts'
import { type Connection, watchCluster } from './watch.ts'
import { hostsInOrder } from '../ui/order.ts'

/** Changes are shown in batches: a thousand tasks starting must not mean a thousand renders. */
const batchMs = 60
const clusterEveryMs = 5000
const experimentsAtMost = 5000

/** Holds the live cluster state from one multiplexed watch stream. */
export class ClusterState {
  readonly #api: Api
  #snapshot = $state.raw<Snapshot>(emptySnapshot)
  #info = $state.raw<Cluster | undefined>(undefined)
  #connection = $state<Connection>('connecting')
  #asOf = $state<number | undefined>(undefined)
  #loaded = $state(false)
  #heard = 0
  #unreachableSince = $state<number | undefined>(undefined)
  #older = $state<string | undefined>(undefined)
  #pending: WatchEvent[] = []
  #stop: AbortController | undefined

  readonly nodes: readonly Node[] = $derived(
    [...this.#snapshot.nodes.values()].sort((a, b) => hostsInOrder(a.name, b.name)),
  )
  readonly experiments: readonly ExperimentSummary[] = $derived(
    [...this.#snapshot.experiments.values()].sort((a, b) => (a.created_at < b.created_at ? 1 : -1)),
  )
  readonly #nodeNames: ReadonlyMap<string, string> = $derived(
    new Map(this.nodes.map((node) => [node.id, node.name])),
  )

  /** The newest value of each metric of experiments that run, by the experiment's id. Its first task wins. */
  readonly results: ReadonlyMap<string, Readonly<Record<string, number>>> = $derived.by(() => {
    const tasks = this.nodes.flatMap(({ usage }) => usage?.tasks ?? []).filter(({ results }) => results)
    const byExperiment = Map.groupBy(
      tasks.toSorted((a, b) => (a.task < b.task ? 1 : -1)),
      ({ task }) => experimentOfTask(task),
    )
    return new Map(
      [...byExperiment].map(([id, some]) => [
        id,
        Object.fromEntries(some.flatMap(({ results = {} }) => Object.entries(results))),
      ]),
    )
  })

  /** The transfers that tasks are waiting for, by the experiment's ID. */
  readonly transfers = $derived(
    Map.groupBy(
      this.nodes.flatMap(({ liveness, usage }) => (liveness === 'ready' && usage?.transfers) || []),
      ({ task }) => experimentOfTask(task),
    ),
  )

  constructor(api: Api) {
    this.#api = api
  }

  get events(): readonly Event[] {
    return this.#snapshot.events
  }
  get info(): Cluster | undefined {
    return this.#info
  }
  get connection(): Connection {
    return this.#connection
  }
  /** When the local state was last known to be current, in ms by the browser's clock. Undefined if unknown. */
  get asOf(): number | undefined {
    return this.#asOf
  }
  /** When the agent last responded, in ms by the browser's clock. Undefined while connected. */
  get silentSince(): number | undefined {
    return this.#unreachableSince
  }
  get loaded(): boolean {
    return this.#loaded
  }
  /** The page token for the experiments that are older than the live list. */
  get older(): string | undefined {
    return this.#older
  }
  /** Whether the agent responds but the cluster has no leader. */
  get withoutLeader(): boolean {
    return this.#connection === 'live' && this.#info !== undefined && this.#info.leader === null
  }

  experiment(id: string): ExperimentSummary | undefined {
    return this.#snapshot.experiments.get(id)
  }
  /** The experiment that a task belongs to, if the user may see it. */
  experimentOf(task: string | null): ExperimentSummary | undefined {
    return task === null ? undefined : this.experiment(experimentOfTask(task))
  }
  node(id: string): Node | undefined {
    return this.#snapshot.nodes.get(id)
  }
  /** Finds a node by name, or else by ID. */
  nodeNamed(ref: string): Node | undefined {
    return this.nodes.find((node) => node.name === ref) ?? this.node(ref)
  }
  nodeName(id: string | null): string | null {
    return id === null ? null : (this.#nodeNames.get(id) ?? id)
  }

  /** Applies an API response immediately, without waiting for the watch stream. */
  show(experiment: ExperimentSummary): void {
    this.#snapshot = applied(this.#snapshot, [{ kind: 'experiment', type: 'MODIFIED', object: experiment }])
  }

  /** Reads the cluster's health now, instead of within five seconds. */
  refreshInfo(): void {
    if (this.#stop) this.#readInfo(this.#stop.signal).catch(() => undefined)
  }

  start(): void {
    this.#stop?.abort()
    const { signal } = (this.#stop = new AbortController())
    void watchCluster(
      {
        list: (attempt) => this.#list(attempt),
        open: (after, attempt) =>
          this.#api.events('watch', { query: { resource_version: after }, signal: attempt }),
        change: (event) => this.#change(event),
        connection: (now) => this.#connected(now),
        sleep,
      },
      signal,
    )
    void this.#followInfo(signal)
  }

  stop(): void {
    this.#stop?.abort()
    this.#snapshot = emptySnapshot
    this.#loaded = false
    this.#older = undefined
    this.#connection = 'connecting'
  }

  #connected(now: Connection): void {
    if (now === 'live') this.#heard = Date.now()
    if (now !== 'lost') this.#unreachableSince = undefined
    else if (this.#heard) this.#unreachableSince ??= this.#heard
    this.#connection = now
  }

  async #list(signal: AbortSignal): Promise<number> {
    const ask = (token?: string) =>
      this.#api.call('experiments.list', {
        query: { page_size: 500, ...(token ? { page_token: token } : {}) },
        signal,
      })
    const [nodes, newest] = await Promise.all([
      this.#api.call('nodes.list', { query: { page_size: 1000 }, signal }),
      ask(),
    ])
    const experiments: ExperimentSummary[] = []
    let version = nodes.resource_version
    let older: string | undefined
    for (let page = newest; ; page = await ask(older)) {
      experiments.push(...page.items)
      // The oldest of the versions: watching from there repeats a few changes and misses none.
      version = Math.min(version, page.resource_version)
      older = page.next_page_token ?? undefined
      if (!older || experiments.length >= experimentsAtMost) break
      // On the first load, show the newest experiments while the remaining pages load.
      if (!this.#loaded) this.#show(nodes.items, experiments)
    }
    this.#pending = []
    this.#older = older
    this.#show(nodes.items, experiments)
    return version
  }

  #show(nodes: readonly Node[], experiments: readonly ExperimentSummary[]): void {
    this.#snapshot = listed(this.#snapshot, nodes, experiments)
    this.#loaded = true
  }

  #change(event: WatchEvent): void {
    if (event.kind === 'bookmark') {
      if (this.#info && event.object.leader !== this.#info.leader)
        this.#info = { ...this.#info, leader: event.object.leader }
      return
    }
    if (this.#pending.push(event) === 1)
      setTimeout(() => {
        const changes = this.#pending
        this.#pending = []
        if (changes.length) this.#snapshot = applied(this.#snapshot, changes)
      }, batchMs)
  }

  async #readInfo(signal: AbortSignal): Promise<void> {
    const value = await this.#api.call('cluster.get', { signal })
    this.#info = value
    this.#asOf = value.copy_age === null ? undefined : Date.now() - value.copy_age * 1000
  }

  /** Members and leadership are not on the stream. */
  async #followInfo(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.#readInfo(signal)
      } catch (error) {
        if (problemFrom(error).code === 'unauthenticated') return
      }
      await sleep(clusterEveryMs, signal)
    }
  }
}
