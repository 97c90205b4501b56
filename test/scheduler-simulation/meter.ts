import type { Job } from './jobs.ts'
import type { HostSpec, Lab } from './lab.ts'

interface Record {
  readonly job: Job
  readonly submitted: number
  started: number | null
  ended: number | null
  lastStart: number
}

/** Returns a job's size category in the report. */
export const sizeOf = ({ gpus, tasks }: Pick<Job, 'gpus' | 'tasks'>): string =>
  gpus === 0
    ? 'no GPU'
    : tasks > 1
      ? 'several nodes'
      : gpus <= 1
        ? '1 GPU'
        : gpus <= 4
          ? '2–4 GPUs'
          : '5+ GPUs'
export const sizes = ['no GPU', '1 GPU', '2–4 GPUs', '5+ GPUs', 'several nodes']

export interface Figures {
  readonly utilisation: number
  readonly waits: ReadonlyMap<string, { readonly n: number; readonly mean: number; readonly p95: number }>
  readonly meanWait: number
  /** The mean wait of jobs with at least eight GPUs in total. */
  readonly largeWait: number
  readonly boundedSlowdown: number
  readonly fairnessError: number
  readonly jain: number
  readonly fragmentation: number
  readonly idleWhileWaiting: number
  readonly preemptedGpuHours: number
  readonly longestWait: number
  readonly decisionsPerSecond: number
  readonly finished: number
  readonly unfinished: number
}

/** Measures a running simulation. Input times are in ms, and results are in seconds and fractions. */
export class Meter {
  readonly #records = new Map<string, Record>()
  readonly #gpus: number
  readonly #begin: number
  readonly #horizon: number
  #end: number
  #last: number
  #busy = 0
  #free = 0
  #unusable = 0
  #idle = 0
  #preempted = 0
  #decisions = 0
  #spent = 0
  readonly #byTeam = new Map<string, number>()

  /** Utilization is not measured after `horizon`, when no more jobs arrive. */
  constructor(hosts: readonly HostSpec[], begin: number, horizon: number) {
    this.#gpus = hosts.reduce((sum, host) => sum + host.gpus, 0)
    this.#begin = begin
    this.#horizon = horizon
    this.#last = begin
    this.#end = begin
  }

  /** Advances to `now` and accumulates the current usage. */
  pass({ index }: Lab, now: number): void {
    const seconds = (Math.min(now, this.#horizon) - this.#last) / 1000
    this.#last = now
    if (seconds <= 0) return
    let free = 0
    let unusable = 0
    for (const site of index.view.nodeCaps) {
      free += site.gpu
      for (const { occupants, promised, gpu } of site.devices)
        this.#busy += (promised && gpu?.memory ? promised / gpu.memory : occupants) * seconds
      for (const [size, weight] of [
        [1, 0.7],
        [2, 0.09],
        [4, 0.08],
        [8, 0.13],
      ] as const)
        unusable += weight * (site.gpu < size ? site.gpu : site.gpu % size)
    }
    const waits = [...index.lanes.byKey.values()].some(({ pool }) => pool === 'gpu')
    this.#free += free * seconds
    this.#unusable += unusable * seconds
    if (waits) this.#idle += free * seconds
    this.#end += seconds * 1000
    for (const { workload, tasks } of index.live.values()) {
      const fraction = Math.min(1, this.#records.get(workload.id)?.job.gpus ?? 1)
      const gpus = tasks.reduce((sum, task) => sum + task.gpus.length * fraction, 0)
      const team = workload.team ?? ''
      this.#byTeam.set(team, (this.#byTeam.get(team) ?? 0) + gpus * seconds)
    }
  }

  submitted(job: Job, now: number): void {
    this.#records.set(job.id, { job, submitted: now, started: null, ended: null, lastStart: now })
  }

  started(job: Job, now: number): void {
    const record = this.#records.get(job.id)
    if (!record) return
    record.started ??= now
    record.lastStart = now
  }

  ended(job: Job, now: number, preempted: boolean): void {
    const record = this.#records.get(job.id)
    if (!record) return
    if (preempted) this.#preempted += (job.gpus * job.tasks * (now - record.lastStart)) / 1000
    else record.ended = now
  }

  decided(decisions: number, ms: number): void {
    this.#decisions += Math.max(1, decisions)
    this.#spent += ms / 1000
  }

  figures(weights: Readonly<globalThis.Record<string, number>> = {}): Figures {
    const records = [...this.#records.values()]
    const waits = new Map<string, { n: number; mean: number; p95: number }>()
    for (const size of sizes) {
      const all = records.filter(({ job }) => sizeOf(job) === size).map((one) => this.#wait(one))
      waits.set(size, { n: all.length, mean: mean(all), p95: quantile(all, 0.95) })
    }
    const all = records.map((one) => this.#wait(one))
    const span = ((this.#end - this.#begin) / 1000) * this.#gpus
    const shares = this.#shares(weights)
    return {
      utilisation: span ? this.#busy / span : 0,
      waits,
      meanWait: mean(all),
      largeWait: mean(records.filter(({ job }) => job.gpus * job.tasks >= 8).map((one) => this.#wait(one))),
      boundedSlowdown: mean(records.map((one) => this.#slowdown(one))),
      fairnessError: Math.max(0, ...shares.map(({ had, due }) => Math.abs(had - due))),
      jain: jain(shares.map(({ had, due }) => had / due)),
      fragmentation: this.#free ? this.#unusable / this.#free : 0,
      idleWhileWaiting: span ? this.#idle / span : 0,
      preemptedGpuHours: this.#preempted / 3600,
      longestWait: Math.max(0, ...all),
      decisionsPerSecond: this.#spent ? this.#decisions / this.#spent : 0,
      finished: records.filter(({ ended }) => ended !== null).length,
      unfinished: records.filter(({ ended }) => ended === null).length,
    }
  }

  /**
   * Returns the longest time, in seconds, that a job was its owner's oldest pending job. Under overload all waits grow
   * without bound, but this value grows only if a job starves.
   */
  longestAtFront(): number {
    const frontSince = new Map<string, number>()
    let longest = 0
    for (const { job, submitted, started } of this.#records.values()) {
      const from = Math.max(submitted, frontSince.get(job.owner) ?? 0)
      const to = started ?? this.#last
      longest = Math.max(longest, to - from)
      frontSince.set(job.owner, Math.max(from, to))
    }
    return longest / 1000
  }

  #wait({ submitted, started }: Record): number {
    return ((started ?? this.#last) - submitted) / 1000
  }

  /** Returns the bounded slowdown: turnaround time divided by run time, which counts as at least ten minutes. */
  #slowdown({ job, submitted, ended }: Record): number {
    return Math.max(1, ((ended ?? this.#last) - submitted) / 1000 / Math.max(job.seconds, 600))
  }

  #shares(weights: Readonly<globalThis.Record<string, number>>) {
    const total = [...this.#byTeam.values()].reduce((sum, value) => sum + value, 0)
    const weight = (team: string) => weights[team] ?? 1
    const all = [...this.#byTeam.keys()].reduce((sum, team) => sum + weight(team), 0)
    return [...this.#byTeam].map(([team, value]) => ({ had: value / total, due: weight(team) / all }))
  }
}

const mean = (values: readonly number[]) =>
  values.length ? values.reduce((sum, value) => sum + value, 0) / values.length : 0

function quantile(values: readonly number[], part: number): number {
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? 0
}

function jain(values: readonly number[]): number {
  const sum = values.reduce((all, value) => all + value, 0)
  const squares = values.reduce((all, value) => all + value * value, 0)
  return squares ? (sum * sum) / (values.length * squares) : 1
}
