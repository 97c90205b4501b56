// Three nodes with the real store, collector, replicator and services, and the faults that can hit them.
import { mkdirSync, rmSync } from 'node:fs'
import path from 'node:path'
import { pino } from 'pino'
import type { LogDouble } from '../../agent/api/testing/cluster-double.ts'
import { admin, type World } from '../../agent/api/testing/world.ts'
import { createServices } from '../../agent/compose/services.ts'
import { TreeCache } from '../../agent/node/host/cache/tree-cache.ts'
import { type Applied, system } from '../../agent/state/commands.ts'
import { FileHasher } from '../../agent/store/blobs/digest-worker.ts'
import { threads } from '../../agent/store/blobs/file-digest.ts'
import { LocalBlobs } from '../../agent/store/blobs/local-blobs.ts'
import { ReplicatedBlobs } from '../../agent/store/blobs/replicated-blobs.ts'
import { LocalStreams } from '../../agent/store/streams/local-streams.ts'
import { ReplicatedStreams } from '../../agent/store/streams/replicated-streams.ts'
import { FakeSpace } from '../../agent/store/testing/rig.ts'
import { RepairAndGc } from '../../agent/store/upkeep/repair-and-gc.ts'
import { Replicator } from '../../agent/store/upkeep/replicator.ts'
import { Scrubber } from '../../agent/store/upkeep/scrubber.ts'
import type { Usage } from '../../contract/index.ts'
import { Replica, type Version } from './replica.ts'
import { type AgentProcess, type Scheduler } from './scheduler.ts'

/** Virtual time starts long after any real file time, so that those never decide anything. */
const epoch = Date.UTC(2100, 0)
const log = pino({ level: 'silent' })

// A worker thread would answer at a time that the seed does not decide.
threads.open = () => {
  const hasher = new FileHasher()
  return {
    call: async (method, argument) => hasher[method](argument as never) as never,
    close: () => undefined,
  }
}

/** A host. Its disk and its clock outlast the agent. */
export interface Node {
  readonly id: string
  readonly directory: string
  readonly space: FakeSpace
  clockErrorMs: number
  /** Whether the host and its disk are gone for good. */
  isLost: boolean
  agent: Agent | undefined
}

/** The parts of a running agent that deal with stored data. */
export type Agent = Awaited<ReturnType<typeof createAgent>>

async function createAgent(cluster: SimulatedCluster, node: Node, process: AgentProcess, at: number) {
  const { directory, space } = node
  const replica = new Replica(cluster, process, at)
  const group = { peers: replica.peers, self: node.id, nodes: () => [...replica.state().nodes.keys()] }
  const blobs = new ReplicatedBlobs({ ...group, local: await LocalBlobs.open(directory, space) })
  // Large files travel in the responses, because the simulation has no sockets.
  blobs.transfers.request = (to, request) => replica.peers.request(to, request)
  const streams = new ReplicatedStreams({ ...group, log, local: await LocalStreams.open(directory, space) })
  const partialUploadDirectory = path.join(directory, 'uploads')
  const deps = cluster.world.deps(replica, { blobs, space, partialUploadDirectory, now: () => Date.now() })
  const stores = { cluster: replica, blobs, streams, tracking: deps.tracking, log }
  const scrubber = new Scrubber(stores)
  return {
    node,
    process,
    replica,
    blobs,
    deps,
    scrubber,
    services: createServices(deps),
    collector: new RepairAndGc(stores),
    replicator: new Replicator({ ...stores, scrubber }),
    cache: new TreeCache(directory, { all: async () => [] }, space, blobs.files),
  }
}

/** The nodes, their shared log and their network. */
export class SimulatedCluster {
  readonly world: World
  readonly log: LogDouble
  readonly scheduler: Scheduler
  readonly nodes: readonly Node[]
  readonly history: Version[] = []
  /** The probability that a reply is lost after its request has had its effect. */
  replyLoss = 0
  /** Is called before a started agent does any other work. */
  onStart = (_agent: Agent): void => undefined

  constructor(world: World, scheduler: Scheduler, root: string) {
    this.world = world
    this.log = world.log
    this.scheduler = scheduler
    this.nodes = world.agents.map(({ self: { node: id } }) => {
      const directory = path.join(root, id)
      mkdirSync(path.join(directory, 'scratch'), { recursive: true })
      return {
        id,
        directory,
        space: new FakeSpace(),
        clockErrorMs: 0,
        isLost: false,
        agent: undefined,
      }
    })
    this.log.clock = () => this.#clockOf(this.node(this.log.leader ?? ''))
    this.#record({ index: this.log.index, changed: new Map(), events: [] })
    world.cluster.onApplied((applied) => this.#record(applied))
  }

  /** The agents that are running. */
  get agents(): Agent[] {
    return this.nodes.flatMap(({ agent }) => agent ?? [])
  }

  node(id: string): Node {
    const node = this.nodes.find((one) => one.id === id)
    if (!node) throw new Error(`The cluster has no node ${id}.`)
    return node
  }

  peersOf(node: string): Replica['peers'] | undefined {
    return this.node(node).agent?.replica.peers
  }

  losesReply(request: string): boolean {
    const isLost = this.scheduler.rng.chance(this.replyLoss)
    if (isLost) this.scheduler.note(`the reply to ${request} is lost`)
    return isLost
  }

  /** Starts a node's agent, with a replica that is `behind` entries old. */
  async start(node: Node, behind = 0): Promise<void> {
    const { scheduler } = this
    scheduler.note(`${node.id} starts${behind ? `, up to ${behind} entries behind` : ''}`)
    const process: AgentProcess = {
      node: node.id,
      startedAt: scheduler.now,
      wallClock: () => this.#clockOf(node),
      descriptors: new Set(),
    }
    const at = Math.max(0, this.history.length - 1 - behind)
    const starting = scheduler.inBackground(process, () => createAgent(this, node, process, at))
    await scheduler.run()
    const agent = (node.agent = await starting)
    agent.replica.isLagging = true
    scheduler.inBackground(process, () => this.onStart(agent))
    if (!behind) this.setLagging(agent, false)
  }

  setLagging({ replica }: Agent, isLagging: boolean): void {
    replica.isLagging = isLagging
    if (!isLagging) replica.catchUp()
  }

  /** Kills a node's agent. Its files stay. */
  crash(node: Node): void {
    if (!node.agent) return
    this.scheduler.note(`${node.id} crashes`)
    this.scheduler.kill(node.agent.process)
    node.agent = undefined
    if (this.log.leader === node.id || this.agents.length < 2) this.setLeader(null)
  }

  /** Destroys a node and its disk. */
  lose(node: Node): void {
    this.crash(node)
    this.scheduler.note(`${node.id} is lost with its disk`)
    node.isLost = true
    rmSync(node.directory, { recursive: true })
  }

  setClockError(node: Node, ms: number): void {
    this.scheduler.note(`the clock of ${node.id} jumps by ${(ms - node.clockErrorMs) / 3600_000} hours`)
    node.clockErrorMs = ms
  }

  setDiskFull(node: Node, isFull: boolean): void {
    this.scheduler.note(`the disk of ${node.id} ${isFull ? 'is full' : 'has space again'}`)
    node.space.full = isFull
  }

  setLeader(leader: string | null): void {
    if (leader !== this.log.leader) this.scheduler.note(`${leader ?? 'no node'} is the leader`)
    this.log.leader = leader
  }

  /** Lets the leader notice which nodes are down or full. Until then, the others act on its earlier view. */
  heartbeat(): void {
    if (!this.log.leader) return
    for (const { id, agent, space } of this.nodes) {
      const usage = { disk_low: space.full, disk_free: 1024 ** 4 } as Usage
      this.log.liveness.set(id, { liveness: agent ? 'ready' : 'unreachable', silent_ms: 0, usage })
      const row = this.log.state.nodes.get(id)
      if (!row || !row.unreachable_since === !!agent) continue
      this.scheduler.note(`the leader finds ${id} ${agent ? 'reachable' : 'unreachable'}`)
      this.log.propose({ type: 'node.liveness', node: id, unreachable: !agent, silent_ms: 0 }, system)
    }
  }

  /** Removes the lost nodes from the cluster, as an admin would. */
  removeLostNodes(): void {
    for (const { id, isLost } of this.nodes)
      if (isLost && this.log.state.nodes.has(id))
        this.log.propose({ type: 'node.remove', node: id, force: true }, admin)
  }

  #clockOf(node: Node): number {
    return epoch + this.scheduler.now + node.clockErrorMs
  }

  #record(applied: Applied): void {
    const { state, archived } = this.log
    this.history.push({
      applied,
      state,
      archived: [...archived.values()],
    })
    for (const { replica } of this.agents) if (!replica.isLagging) replica.catchUp()
  }
}
