// Runs a lab's demand through the production rules and planner. Simulated nodes take one tick for each step.
import assert from 'node:assert/strict'
import { finish } from '../../../agent/scheduler/cluster-index.ts'
import { findFallbacks } from '../../../agent/scheduler/fallbacks.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import type { TaskRow } from '../../../agent/state/state.ts'
import { canSuspend, isAbandoned, isSuspended } from '../../../agent/state/tasks/suspended.ts'
import { holdsResources, isFinal } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { Rng } from '../../../raft/testing/rng.ts'
import { GiB, Lab } from '../lab.ts'
import { planner } from '../policies.ts'
import { demandOf, type Footprint, hosts, type Job, minute, type Visitor } from './demand.ts'

export interface WeekOptions {
  readonly seed: number
  readonly days: number
  readonly suspends: boolean
  readonly idleMinutes: number
  /** The memory that a task requests for each GPU. By default, that is nine tenths of the GPU's part of a node. */
  readonly memoryGib?: number
  /** The probability that a step of a suspension fails, and also that it is delayed. */
  readonly faultRate?: number
}

const tickMs = 30_000
/** The default of an endpoint. */
const modelIdleMs = 15 * minute
/** A returning user waits this long for the GPU with their variables, and then restarts on any. */
const patienceMs = 15 * minute
const day = 24 * 60 * minute
const idle = { code: 'idle', text: message('end.session_idle') }

interface Visiting {
  readonly visitor: Visitor
  next: number
  task?: string | undefined
  waitingSince?: number | undefined
  /** The end of the current or last visit. */
  until: number
  /** The task and the attempt of that visit. */
  used?: string
}

export class Week {
  readonly lab = new Lab(hosts)
  /** All in ms. A job's wait is all the time in which it has no GPU. */
  readonly waits = { job: [] as number[], session: [] as number[], replica: [] as number[] }
  readonly counts = { lostGpuMs: 0, lostSessions: 0, coldModels: 0, suspensions: 0, resumes: 0, failures: 0 }
  readonly #options: WeekOptions
  readonly #faults: Rng
  readonly #begin = this.lab.now
  readonly #footprints = new Map<string, Footprint>()
  readonly #jobs = new Map<string, { job: Job; done: number; waited: number }>()
  #created = 0

  constructor(options: WeekOptions) {
    this.#options = options
    this.#faults = new Rng(options.seed + 1)
    for (const node of options.suspends ? this.lab.state.nodes.keys() : [])
      this.lab.must({ type: 'node.suspend_test', node, driver: hosts[0]?.driver ?? '', failure: null })
  }

  /** Runs until the last job has ended. Throws if an invariant is broken. */
  run(): this {
    const { seed, days } = this.#options
    const { jobs, visitors } = demandOf(seed, days)
    const visiting = visitors.map((visitor): Visiting => ({ visitor, next: 0, until: -Infinity }))
    for (let at = 0, planned = this.lab.state; at < days * day || this.#jobs.size; at += tickMs) {
      assert.ok(at < (days + 14) * day, 'A job never ends.')
      this.lab.now = this.#begin + at
      for (let job; (job = jobs[0]) && job.at <= at; jobs.shift())
        this.#jobs.set(this.#create('experiment', job), { job, done: 0, waited: 0 })
      for (const task of this.lab.state.tasks.values()) this.#actAsNode(task)
      for (const one of visiting) this.#visit(one, at)
      if (planned === this.lab.state && at % (5 * minute)) continue
      planned = this.lab.state
      for (const command of planner(this.lab)) this.lab.must(command)
      for (const command of finish(findFallbacks(this.lab.state, calm(this.lab.now)))) this.lab.must(command)
      this.#check()
    }
    return this
  }

  /** Returns the ID of the task. */
  #create(kind: 'experiment' | Visitor['kind'], work: Job | Visitor): string {
    const id = `${kind}-${++this.#created}`
    const { gpus, priority } = 'gpus' in work ? work : { gpus: 1, priority: 'normal' as const }
    const resources = {
      cpu: 14 * gpus,
      memory: (this.#options.memoryGib ?? 57) * GiB * gpus,
      gpu: gpus,
      disk: 0,
    }
    const roles = { worker: { replicas: 1, resources, command: ['work'], env: {} } }
    const spec = { name: id, type: 'script' as const, tags: [], priority, roles }
    this.lab.must({ type: 'workload.create', kind, id, spec, owner: work.owner })
    const task = this.lab.state.workloads.get(id)?.tasks[0] ?? ''
    this.#footprints.set(task, work)
    return task
  }

  #actAsNode(task: TaskRow): void {
    const { lab } = this
    const progress = this.#jobs.get(task.id)
    const isComputing = task.state === 'Running' && !task.suspension && !task.evict
    if (progress) progress[isComputing ? 'done' : 'waited'] += tickMs
    const isStopped = lab.state.workloads.get(task.workload)?.stop_requested
    if (isFinal(task.state)) lab.must({ type: 'workload.delete', id: task.workload })
    else if (!holdsResources(task.state)) return
    else if (isStopped || (task.evict && !task.evict.suspend)) this.#stop(task)
    else if (task.state === 'Starting') lab.begin(task.id)
    else if (task.suspension) this.#step(task)
    else if (progress && progress.done >= progress.job.ms) {
      lab.end(task.id)
      this.waits.job.push(progress.waited)
      this.#jobs.delete(task.id)
    }
  }

  #stop(task: TaskRow): void {
    const progress = this.#jobs.get(task.id)
    this.lab.end(task.id, 'Stopped')
    const { state, retried = 0 } = this.lab.state.tasks.get(task.id) ?? task
    const isRestarted = task.evict?.reason.code === 'restarted'
    assert.deepEqual(
      [state, retried],
      [progress || isRestarted ? 'Queued' : 'Stopped', 0],
      'It ends as without suspension.',
    )
    if (!progress || progress.job.saves) return
    this.counts.lostGpuMs += progress.done * progress.job.gpus
    progress.done = 0
  }

  #step(task: TaskRow): void {
    const { id, attempt, suspension } = task
    const { faultRate = 0 } = this.#options
    if (!suspension || isSuspended(task) || this.#faults.float() < faultRate) return
    const named = { task: id, attempt }
    const { hostGib = 0, gpuGib = 0 } = this.#footprints.get(id) ?? {}
    const memory = Math.ceil((hostGib + gpuGib + 0.25) * GiB)
    const fails = this.#faults.float() < faultRate
    this.counts.failures += Number(fails)
    if (fails || this.#jobs.get(id)?.job.saves) return this.lab.must({ type: 'task.fall_back', ...named })
    if (suspension.phase === 'resuming') {
      this.counts.resumes++
      return this.lab.must({ type: 'task.restored', ...named })
    }
    this.lab.must({ type: 'task.reserve', ...named, memory, gpu_memory: gpuGib * GiB, pids: [1] })
    if (isAbandoned(this.lab.state.tasks.get(id) ?? task)) return
    this.counts.suspensions++
    this.lab.must({ type: 'task.suspended', ...named, memory })
  }

  #visit(one: Visiting, at: number): void {
    const { lab } = this
    const { kind, visits } = one.visitor
    const found = lab.state.tasks.get(one.task ?? '')
    const isEnding = !found || isFinal(found.state) || lab.state.workloads.get(found.workload)?.stop_requested
    const task = isEnding || (found.evict?.then === 'stop' && isAbandoned(found)) ? undefined : found
    const isReady = task?.state === 'Running' && !task.suspension
    const visit = visits[one.next]
    if (!visit || at < Math.max(visit.at, one.until)) {
      const idleMs = kind === 'session' ? this.#options.idleMinutes * minute : modelIdleMs
      if (!isReady || at - one.until < idleMs) return
      if (canSuspend(lab.state, task)) return lab.must({ type: 'task.suspend', task: task.id })
      return lab.must({ type: 'workload.stop', id: task.workload, reason: idle })
    }
    one.waitingSince ??= at
    if (!task) return void (one.task = this.#create(kind, one.visitor))
    if (task.suspension && !isAbandoned(task)) {
      const restart = kind === 'session' && isSuspended(task) && at - one.waitingSince >= patienceMs
      if (restart || !task.suspension.wanted)
        lab.must({ type: 'task.wake', task: task.id, attempt: task.attempt, restart })
    }
    if (!isReady) return
    const used = `${task.id}/${task.attempt}`
    if (used !== one.used && one.waitingSince - one.until < day)
      this.counts[kind === 'session' ? 'lostSessions' : 'coldModels']++
    this.waits[kind].push(at - one.waitingSince)
    Object.assign(one, { used, until: at + visit.ms, next: one.next + 1, waitingSince: undefined })
  }

  /** Checks the rows themselves, and not the index that the planner and the rules use. */
  #check(): void {
    for (const node of this.lab.state.nodes.values()) {
      const tasks = [...this.lab.state.tasks.values()].filter(
        (task) => task.node === node.id && holdsResources(task.state),
      )
      const gpus = tasks.flatMap((task) => (task.suspension?.phase === 'suspended' ? [] : task.gpus))
      assert.equal(new Set(gpus).size, gpus.length, 'A GPU has two owners.')
      const memory = tasks.map(({ resources, suspension }) =>
        Math.max(suspension?.memory ?? 0, suspension?.phase === 'suspended' ? 0 : resources.memory),
      )
      assert.ok(
        memory.reduce((sum, bytes) => sum + bytes, 0) <= (node.allocatable?.memory ?? 0),
        'Memory is overcommitted.',
      )
    }
  }
}
