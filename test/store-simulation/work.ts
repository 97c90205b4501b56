// The work that tasks, users and the cluster itself start at random.
import { Readable } from 'node:stream'
import { storeTree } from '../../agent/api/data/store-tree.ts'
import { system } from '../../agent/state/commands.ts'
import { liveItems } from '../../agent/state/storage/replicated-content.ts'
import { unusedUploads } from '../../agent/state/storage/blobs.ts'
import { TreeView } from '../../agent/store/trees/view.ts'
import { DeletionRequest, type DeletionTarget } from '../../contract/data/deletion.ts'
import { isFinal } from '../../contract/index.ts'
import type { Rng } from '../../raft/testing/rng.ts'
import type { Agent, SimulatedCluster } from './cluster.ts'
import type { Content } from './contents.ts'
import type { Invariants } from './invariants.ts'
import type { Job, Jobs } from './jobs.ts'
import { dayMs, type Operation, type Scheduler } from './scheduler.ts'

/** The part of `Simulation` that work needs. */
interface Workplace {
  readonly rng: Rng
  readonly scheduler: Scheduler
  readonly cluster: SimulatedCluster
  readonly invariants: Invariants
  readonly jobs: Jobs
  start(kind: string, detail: string, agent: Agent, work: () => Promise<unknown>): Operation
  continue(operation: Operation): void
  isBusy(kind: string, agent: Agent): boolean
}

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const never = new AbortController().signal
const idOf = ({ name }: Content) => name.replace('.', '-')
const namesOf = (files: readonly Content[]) => files.map(({ name }) => name).join(', ')

/** Each method starts one operation, or does nothing if there is nothing to work on. */
export class Work {
  readonly contents: readonly Content[]
  readonly #simulation: Workplace
  #count = 0

  constructor(simulation: Workplace, contents: readonly Content[]) {
    this.#simulation = simulation
    this.contents = contents
  }

  /** A task writes files, and its node syncs them. */
  sync(job = this.#idleJob(), files = this.#someFiles()): void {
    const { jobs, rng } = this.#simulation
    const agent = job?.node.agent
    if (!agent) return
    if (job.hasExited) return this.save(job)
    const removed = this.contents.filter(() => rng.chance(0.3))
    const detail = `${job.task.workload} (${namesOf(files)})`
    job.operation = this.#simulation.start('sync', detail, agent, async () => {
      await jobs.write(job, agent, files, removed)
      await jobs.sync(job, agent)
    })
  }

  /** A task writes its last files and exits, and its node saves them. */
  save(job = this.#idleJob(), files = this.#someFiles()): void {
    const { jobs } = this.#simulation
    const agent = job?.node.agent
    if (!agent) return
    // A resumed task usually keeps its large files, whose blobs the save then reuses.
    const keepsLargeFiles = job.task.attempt > 1 && this.#simulation.rng.chance(0.7)
    const added = job.hasExited ? [] : keepsLargeFiles ? this.contents.slice(-1) : files
    const detail = `${job.task.workload} (${namesOf(added)})`
    job.operation = this.#simulation.start('save', detail, agent, async () => {
      if (!job.hasExited) await jobs.write(job, agent, added)
      await jobs.finish(job, agent)
    })
  }

  /** A task exits during a sync. */
  cancelSync(): void {
    const { jobs, scheduler } = this.#simulation
    const job = this.#pick(
      [...jobs.active].filter(({ operation }) => operation?.kind === 'sync' && operation.isStalled),
    )
    if (!job?.operation) return
    scheduler.note(`${job.operation.name} is cancelled`)
    job.cancelSync?.()
    this.#simulation.continue(job.operation)
  }

  /** A job continues on some node, from its last sync. */
  resume(agent = this.#agent(), job = this.#pick([...this.#simulation.jobs.active])): void {
    const { jobs, cluster } = this.#simulation
    const next = job && cluster.log.leader && !this.#isUnreachable(agent) && jobs.move(job, agent.node)
    if (next) this.save(next)
  }

  /** A user uploads files as a tree, and makes a dataset or a model of it. */
  upload(agent = this.#agent(), files = this.#someFiles()): void {
    const { invariants, rng } = this.#simulation
    const name = `upload-${++this.#count}`
    const isModel = rng.chance(0.5)
    this.#simulation.start('upload', `${name} (${namesOf(files)})`, agent, async () => {
      const base = { type: 'file', mode: 0o644, mtime_us: 0 } as const
      const entries = files.map(({ name, bytes }) => ({ ...base, path: name, bytes: bytes.length }))
      const { sha256: upload } = await storeTree(agent.deps, ana, entries, async function* ({ path }) {
        yield* files.filter(({ name }) => name === path).map(({ bytes }) => bytes)
      })
      invariants.checkAcknowledged(upload)
      if (isModel) await agent.services.models.register(ana, name, { from: { upload } })
      else await agent.services.datasets.put(ana, name, { upload })
    })
  }

  /** A user uploads one large file. A later try continues where this one has failed. */
  uploadFile(agent = this.#agent(), content = this.#someFiles()[0] as Content): void {
    if (this.#simulation.isBusy('upload-file', agent)) return
    this.#simulation.start('upload-file', content.name, agent, () =>
      this.#send(agent.services.uploads, content),
    )
  }

  /** The user comes back to finish the interrupted uploads on an agent, which keep their blobs until then. */
  finishUploads({ services: { uploads } }: Agent): Promise<unknown> {
    return uploads
      .list(ana)
      .then((list) =>
        Promise.all(
          this.contents
            .filter((one) => list.uploads.some(({ id }) => id === idOf(one)))
            .map((one) => this.#send(uploads, one)),
        ),
      )
  }

  async #send(uploads: Agent['services']['uploads'], content: Content): Promise<void> {
    const { bytes, sha256 } = content
    for (const id = idOf(content); ;) {
      const { state, done } = await uploads.advance(ana, id, { bytes: bytes.length, sha256 })
      if (state === 'stored') return this.#simulation.invariants.checkAcknowledged(sha256)
      if (state === 'receiving') await uploads.write(ana, id, done, Readable.from([bytes.subarray(done)]))
    }
  }

  /** A user makes a model or a dataset of a job's outputs. */
  register(experiment = this.#endedJob(), agent = this.#agent()): void {
    if (!experiment) return
    const { rng } = this.#simulation
    const name = `copy-${++this.#count}`
    const from = { experiment, ...(rng.chance(0.5) && { path: rng.pick(this.contents).name }) }
    const isModel = rng.chance(0.5)
    const { models, datasets } = agent.services
    this.#simulation.start('register', `${name} from ${experiment}`, agent, () =>
      isModel ? models.register(ana, name, { from }) : datasets.put(ana, name, { from }),
    )
  }

  /** A node caches a stored tree, as for the input of a task. */
  cache(agent = this.#agent()): void {
    const tree = this.#pick(
      [...liveItems(agent.replica.state(), 'tree')].sort((a, b) => (a.sha256 < b.sha256 ? -1 : 1)),
    )
    if (!tree) return
    const { blobs, cache, node } = agent
    this.#simulation.start('cache', tree.sha256.slice(0, 6), agent, async () =>
      cache.fill(await TreeView.open(blobs, tree), '', { blobs, space: node.space }, never),
    )
  }

  /** A node empties its cache, and frees the blobs that only the cache has used. */
  evict(agent = this.#agent()): void {
    this.#simulation.start('evict', '', agent, async () => {
      await agent.cache.drop(await agent.cache.origins())
      await agent.blobs.files.release()
    })
  }

  /** A user deletes a job, one of its files, a model or a dataset. */
  delete(
    target = this.#deletable(),
    permanent = this.#simulation.rng.chance(0.6),
    agent = this.#agent(),
  ): void {
    if (!target) return
    const request = DeletionRequest.parse({ targets: [target], permanent, force: true })
    const detail = [target.kind, target.ref, ...(target.paths ?? []), ...(permanent ? ['permanently'] : [])]
    const kind = target.kind === 'trash' ? 'purge' : target.paths ? 'delete-path' : 'delete'
    this.#simulation.start(kind, detail.join(' '), agent, () => agent.services.deletions.create(ana, request))
  }

  purge(): void {
    if (this.#simulation.cluster.log.state.trash.size) this.delete({ kind: 'trash', ref: 'user:ana' }, false)
  }

  restore(agent = this.#agent()): void {
    const id = this.#pick([...agent.replica.state().trash.keys()].sort())
    if (id) this.#simulation.start('restore', id, agent, () => agent.services.trash.restore(ana, id, {}))
  }

  /** The leader archives the ended jobs, and expires the trash and unused uploads by its own clock. */
  expire(): void {
    const leader = this.#leader()
    if (!leader) return
    const { replica, services } = leader
    this.#simulation.start('expire', '', leader, async () => {
      const ended = replica.state().workloads.filter(({ state }) => isFinal(state))
      if (ended.size) await replica.propose({ type: 'workloads.archive', ids: [...ended.keys()] }, system)
      await services.trash.expire(Date.now())
      const unused_since = new Date(Date.now() - dayMs).toISOString()
      const sha256s = unusedUploads(replica.state(), unused_since)
      if (sha256s.length) await replica.propose({ type: 'blobs.forget', sha256s, unused_since }, system)
    })
  }

  repair(leader = this.#leader()): void {
    if (leader && !this.#simulation.isBusy('repair', leader))
      this.#simulation.start('repair', '', leader, () => leader.replicator.repair())
  }

  scrub(agent = this.#agent()): void {
    if (!this.#simulation.isBusy('scrub', agent))
      this.#simulation.start('scrub', '', agent, () => agent.scrubber.scrub())
  }

  #pick<T>(list: readonly T[]): T | undefined {
    return list.length ? this.#simulation.rng.pick(list) : undefined
  }

  #agent(): Agent {
    return this.#simulation.rng.pick(this.#simulation.cluster.agents)
  }

  #leader(): Agent | undefined {
    const { agents, log } = this.#simulation.cluster
    return agents.find(({ node }) => node.id === log.leader)
  }

  #isUnreachable({ node }: Agent): boolean {
    return !!this.#simulation.cluster.log.state.nodes.get(node.id)?.unreachable_since
  }

  #someFiles(): readonly Content[] {
    const { rng } = this.#simulation
    const first = rng.pick(this.contents.slice(0, -1))
    return this.contents.filter((one) => one === first || rng.chance(0.4))
  }

  /** Returns a job without an operation in progress, which may be a new one. */
  #idleJob(): Job | undefined {
    const { jobs, scheduler, cluster, rng } = this.#simulation
    const isIdle = ({ node, operation }: Job) =>
      node.agent && !(operation && scheduler.running.has(operation))
    const job = this.#pick([...jobs.active].filter(isIdle))
    const agent = this.#agent()
    const mayPlace = cluster.log.leader && !this.#isUnreachable(agent) && jobs.active.size < 4
    return mayPlace && (!job || rng.chance(0.3)) ? jobs.submit(agent.node) : job
  }

  #endedJob(): string | undefined {
    const { state, archived } = this.#simulation.cluster.log
    const all = [...state.workloads.values(), ...archived.values().map(({ workload }) => workload)]
    return this.#pick(all.filter((row) => isFinal(row.state) && !row.trashed).map(({ id }) => id))
  }

  #deletable(): DeletionTarget | undefined {
    const { cluster, rng } = this.#simulation
    const ref = this.#endedJob()
    const targets: DeletionTarget[] = [...cluster.log.state.resources.values()].flatMap(({ kind, id }) =>
      kind === 'model' || kind === 'dataset' ? { kind, ref: id } : [],
    )
    if (ref)
      targets.push(
        { kind: 'experiment', ref },
        { kind: 'outputs', ref, paths: [rng.pick(this.contents).name] },
      )
    return this.#pick(targets)
  }
}
