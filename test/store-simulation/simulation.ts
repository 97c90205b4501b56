// One simulated cluster, with the steps that random runs and fixed scenarios are made of.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { GiB, World } from '../../agent/api/testing/world.ts'
import { StartFailure } from '../../agent/node/attempt/runtime.ts'
import { ProblemError } from '../../contract/index.ts'
import { Rng } from '../../raft/testing/rng.ts'
import { type Agent, SimulatedCluster } from './cluster.ts'
import { contentsOf } from './contents.ts'
import { Invariants } from './invariants.ts'
import { Jobs } from './jobs.ts'
import { type Operation, Scheduler } from './scheduler.ts'
import { Work } from './work.ts'

/** A cluster on temporary directories, with its jobs and its checks. */
export class Simulation {
  readonly rng: Rng
  readonly scheduler: Scheduler
  readonly cluster: SimulatedCluster
  readonly invariants: Invariants
  readonly jobs: Jobs
  readonly work: Work
  /** The kinds of the operations that have succeeded. */
  readonly successes: string[] = []
  /** Decides where the operations stall that start from now on. */
  stallsAt = (_kind: string): Operation['stallsAt'] => never
  readonly #root = mkdtempSync(path.join(tmpdir(), 'store-simulation-'))

  private constructor(seed: number, world: World) {
    this.rng = new Rng(seed)
    this.scheduler = new Scheduler(new Rng(seed, 1))
    this.cluster = new SimulatedCluster(world, this.scheduler, this.#root)
    this.invariants = new Invariants(this.cluster)
    this.jobs = new Jobs(this.cluster, this.invariants)
    this.work = new Work(this, contentsOf(seed, 1 + this.rng.int(3)))
  }

  static async create(seed: number): Promise<Simulation> {
    const world = await World.create(3)
    world.addUser('ana')
    for (const { self } of world.agents)
      world.report(self.node, { allocatable: { cpu: 100, memory: 100 * GiB } })
    const simulation = new Simulation(seed, world)
    for (const node of simulation.cluster.nodes) await simulation.cluster.start(node)
    simulation.cluster.heartbeat()
    return simulation
  }

  /** Starts an operation. It may fail, as faults make it, but only with an error that the product means to throw. */
  start(kind: string, detail: string, agent: Agent, work: () => Promise<unknown>): Operation {
    const name = `${kind} ${detail}`.trim()
    return this.scheduler.start(
      { kind, name, agent: agent.process, stallsAt: this.stallsAt(kind) },
      () => work().then(() => this.successes.push(kind)),
      (error) => {
        const isExpected = error instanceof ProblemError || error instanceof StartFailure
        const isCancelled = ['AbortError', 'TimeoutError'].includes(error.name)
        if (!isExpected && !isCancelled) this.invariants.fail(`Unexpected error in ${name}: ${error.stack}`)
      },
    )
  }

  /** Lets a stalled operation go on. */
  continue(operation: Operation): void {
    if (operation.isStalled) this.scheduler.note(`${operation.name} continues`)
    operation.isStalled = false
  }

  /** Lets time pass. Stalled operations stay where they are, but their timers fire. */
  async wait(ms: number): Promise<void> {
    this.scheduler.note(`${Math.round(ms / 1000)} s pass`)
    await this.scheduler.pass(ms)
  }

  /** Runs a garbage collection on each of these agents, except those that are still in one. */
  async collect(agents = this.cluster.agents, isFull = true): Promise<void> {
    for (const agent of agents) {
      if (!this.isBusy('collect', agent))
        this.start('collect', '', agent, () => agent.collector.collect({ isFull }))
      await this.scheduler.run()
    }
  }

  isBusy(kind: string, { process }: Agent): boolean {
    return this.scheduler.running.values().some((one) => one.kind === kind && one.agent === process)
  }

  /** Ends all faults and all work, repairs, and checks that a minute of collections frees all other space. */
  async settle(): Promise<void> {
    const { cluster, scheduler, jobs } = this
    scheduler.note('all faults end')
    scheduler.mayStall = false
    cluster.replyLoss = 0
    for (const node of cluster.nodes) {
      node.space.full = false
      if (!node.agent && !node.isLost) await cluster.start(node)
    }
    const [leader] = cluster.agents as [Agent]
    cluster.setLeader(leader.node.id)
    cluster.heartbeat()
    cluster.removeLostNodes()
    for (const agent of cluster.agents) cluster.setLagging(agent, false)
    await this.#finishOperations()
    jobs.cleanUpAbandoned()
    for (const job of jobs.active) {
      if (job.hasExited && jobs.active.has(job)) this.work.save(job)
      await this.#finishOperations()
    }
    for (const { task, node, hasExited } of jobs.active)
      if (hasExited && !node.isLost) this.invariants.fail(`The outputs of ${task.id} are never saved.`)
    for (const agent of cluster.agents)
      this.start('upload-file', '', agent, () => this.work.finishUploads(agent))
    await this.#finishOperations()
    for (let round = 0; round < 2; round++) {
      this.work.repair(leader)
      for (const agent of cluster.agents) this.start('scrub', '', agent, () => agent.scrubber.retryDamaged())
      await this.#finishOperations()
      await this.wait(45_000)
      for (const agent of cluster.agents) this.work.evict(agent)
      await this.#finishOperations()
      await this.collect()
      await this.#finishOperations()
    }
    if (!this.invariants.violations.length) this.invariants.checkSettled()
  }

  async #finishOperations(): Promise<void> {
    const { scheduler } = this
    await scheduler.run()
    for (let seconds = 0; scheduler.running.size && seconds < 3600; seconds++) await scheduler.pass(1000)
    for (const { name } of scheduler.running) this.invariants.fail(`${name} never ends.`)
  }

  [Symbol.dispose](): void {
    for (const { process } of this.cluster.agents) this.scheduler.kill(process)
    rmSync(this.#root, { recursive: true, force: true })
  }
}

const never = () => false
