import { type ExperimentSpec, holdsResources, isFinal } from '../../contract/index.ts'
import { type Job, specOf } from './jobs.ts'
import { type HostSpec, Lab } from './lab.ts'
import { Meter } from './meter.ts'
import type { Policy } from './policies.ts'

/** A scheduled event. Events run in order of time, then of insertion. */
interface ScheduledEvent {
  readonly at: number
  readonly order: number
  readonly run: () => void
}

export interface SimulationOptions {
  readonly hosts: readonly HostSpec[]
  readonly jobs: readonly Job[]
  readonly policy: Policy
  /** Returns the spec to submit for a job. */
  readonly spec?: (job: Job) => ExperimentSpec
  /** The teams' fair-share weights, which are equal by default. */
  readonly weights?: Readonly<Record<string, number>>
  /** Called after every decision, before anything else happens. */
  readonly check?: (lab: Lab) => void
  /** The simulation stops after this many seconds. */
  readonly untilSeconds?: number
  /** The seconds between planner passes when no event occurs. */
  readonly tickSeconds?: number
}

/** Runs jobs through a policy and the production rules in virtual time. */
export class Simulation {
  readonly lab: Lab
  readonly meter: Meter
  readonly #options: SimulationOptions
  readonly #begin: number
  readonly #queue: ScheduledEvent[] = []
  readonly #jobs = new Map<string, Job>()
  readonly #ends = new Map<string, number>()
  #order = 0

  constructor(options: SimulationOptions) {
    this.#options = options
    this.lab = new Lab(options.hosts)
    this.#begin = this.lab.now
    for (const [team, weight] of Object.entries(options.weights ?? {})) setWeight(this.lab, team, weight)
    const last = options.jobs.reduce((latest, { at }) => Math.max(latest, at), 0)
    const horizon = this.#begin + Math.min(last, options.untilSeconds ?? Infinity) * 1000
    this.meter = new Meter(options.hosts, this.#begin, horizon)
    for (const job of options.jobs) {
      this.#jobs.set(job.id, job)
      this.#at(this.#begin + job.at * 1000, () => this.#submit(job))
    }
  }

  run(): Meter {
    const { tickSeconds = 600, untilSeconds = Infinity } = this.#options
    const until = this.#begin + untilSeconds * 1000
    for (let next = this.#queue[0]; next; next = this.#queue[0]) {
      const at = this.lab.index.lanes.size ? Math.min(next.at, this.lab.now + tickSeconds * 1000) : next.at
      if (at > until) break
      this.meter.pass(this.lab, at)
      this.lab.now = at
      while (this.#queue[0] && this.#queue[0].at <= at) pop(this.#queue)?.run()
      this.#decide()
      this.#options.check?.(this.lab)
    }
    return this.meter
  }

  #at(at: number, run: () => void): void {
    push(this.#queue, { at, order: this.#order++, run })
  }

  #submit(job: Job): void {
    const { spec, hosts } = this.#options
    const gpuMemoryGib = hosts.find(({ shared }) => shared)?.gpuMemoryGib
    const fields = { id: job.id, owner: job.owner, spec: spec?.(job) ?? specOf(job, gpuMemoryGib) }
    // The system submits, because a trace may exceed the limit on a user's active jobs.
    this.lab.must({ type: 'workload.create', kind: 'experiment', ...fields })
    this.meter.submitted(job, this.lab.now)
  }

  /** Repeats the policy until it changes nothing, because one decision may enable another. */
  #decide(): void {
    for (let round = 0; round < 20; round++) {
      const begun = performance.now()
      const commands = this.#options.policy(this.lab)
      this.meter.decided(commands.length, performance.now() - begun)
      let taken = 0
      for (const command of commands) {
        if (this.lab.propose(command) !== undefined) continue
        taken++
        if (command.type === 'workload.place') this.#begun(command.id)
        if (command.type === 'workload.preempt')
          for (const { workload } of command.victims) this.#leave(workload)
      }
      if (!taken) return
    }
  }

  #begun(id: string): void {
    const job = this.#jobs.get(id)
    if (!job) return
    for (const task of this.#tasks(id)) if (task.state === 'Starting') this.lab.begin(task.id)
    this.meter.started(job, this.lab.now)
    const seconds = Math.min(job.seconds, job.limit ?? Infinity)
    this.#endAt(id, this.lab.now + seconds * 1000)
  }

  /** Ends a preempted job after its grace period, unless it finishes earlier. */
  #leave(id: string): void {
    const natural = this.#ends.get(id) ?? Infinity
    this.#endAt(id, Math.min(natural, this.lab.now + 30_000))
  }

  #endAt(id: string, at: number): void {
    this.#ends.set(id, at)
    this.#at(at, () => {
      if (this.#ends.get(id) !== at) return
      this.#ends.delete(id)
      this.#end(id)
    })
  }

  #end(id: string): void {
    const job = this.#jobs.get(id)
    const running = this.#tasks(id).filter((task) => holdsResources(task.state))
    const isLeaving = running.some((task) => task.evict)
    for (const task of running) this.lab.end(task.id, task.evict ? 'Stopped' : 'Succeeded')
    if (!job) return
    this.meter.ended(job, this.lab.now, isLeaving)
    if (!this.#tasks(id).every((task) => isFinal(task.state))) return
    this.lab.must({ type: 'workload.delete', id })
  }

  #tasks(id: string) {
    return (
      this.lab.state.workloads.get(id)?.tasks.flatMap((task) => this.lab.state.tasks.get(task) ?? []) ?? []
    )
  }
}

/** Sets a team's fair-share weight through a quota. */
function setWeight(lab: Lab, team: string, weight: number): void {
  const limits = {
    gpu: null,
    cpu: null,
    memory: null,
    disk: null,
    storage: null,
    running: null,
    gpu_hours_month: null,
    money_month: null,
    requests_per_minute: null,
    tokens_per_minute: null,
  }
  const row = { limits, guaranteed_gpu: 0, weight, resource_version: 0 }
  lab.state = { ...lab.state, quotas: lab.state.quotas.set(`team:${team}`, row) }
}

const before = (a: ScheduledEvent, b: ScheduledEvent) => a.at < b.at || (a.at === b.at && a.order < b.order)

/** A binary heap. */
function push(heap: ScheduledEvent[], one: ScheduledEvent): void {
  heap.push(one)
  for (let at = heap.length - 1; at > 0;) {
    const parent = (at - 1) >> 1
    const above = heap[parent]
    const below = heap[at]
    if (!above || !below || !before(below, above)) return
    heap[parent] = below
    heap[at] = above
    at = parent
  }
}

function pop(heap: ScheduledEvent[]): ScheduledEvent | undefined {
  const first = heap[0]
  const last = heap.pop()
  if (!last || !heap.length) return first
  heap[0] = last
  for (let at = 0; ;) {
    const left = 2 * at + 1
    const l = heap[left]
    const r = heap[left + 1]
    if (!l) return first
    const least = r && before(r, l) ? left + 1 : left
    const above = heap[at]
    const below = heap[least]
    if (!above || !below || !before(below, above)) return first
    heap[at] = below
    heap[least] = above
    at = least
  }
}
