import type { Logger } from 'pino'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { every } from '../../../time/every.ts'
import { computeName, computesOf } from '../../../state/scheduling/computes.ts'
import type { Submitter } from '../../../../contract/submitter.ts'
import { period } from '../../../time/time-scale.ts'
import { attemptKey } from '../../attempt/key.ts'
import { jobName, jobTasks, orphansAmong, runsRemotely } from './jobs.ts'
import { RemoteTask } from './task.ts'

export interface EnginesOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'status' | 'barrier'>
  readonly submitters: { of(name: string): Submitter }
  readonly log: Pick<Logger, 'warn'>
}

const observeMs = 2000
const sweepMs = 30_000

/** Observes the jobs of the tasks that this node supervises, and deletes the jobs that no task needs any more. */
export class Engines {
  readonly #options: EnginesOptions
  readonly #tasks = new Map<string, RemoteTask>()
  /** The compute clusters to sweep. */
  readonly #due = new Set<string>()
  readonly #busy = new Set<string>()
  readonly #outages = new Set<string>()
  readonly #timers = [every(observeMs, () => this.#tick()), every(period(sweepMs), () => this.#sweepAll())]

  constructor(options: EnginesOptions) {
    this.#options = options
  }

  find(id: string, attempt: number): RemoteTask | undefined {
    return this.#tasks.get(attemptKey(id, attempt))
  }

  /** Begins to supervise an attempt, unless this node does already. Throws if it is not placed here. */
  take({ task: id, attempt }: { task: string; attempt: number }): RemoteTask {
    const state = this.#options.cluster.state()
    const known = this.find(id, attempt)
    if (known) return known
    const row = this.#current(id, attempt)
    if (!row) throw new Error(`this node no longer supervises ${id}`)
    const index = jobTasks(state, row).filter((one) => one.role === row.role && one.index < row.index).length
    const replica = { job: jobName(state, row), role: row.role, index }
    const task = new RemoteTask(row, state.workloads.get(row.workload)?.spec.cluster ?? '', replica)
    this.#tasks.set(attemptKey(id, attempt), task)
    return task
  }

  /** Leaves all jobs running. */
  close(): void {
    for (const stop of this.#timers) stop()
    for (const task of this.#tasks.values()) task.close()
    this.#tasks.clear()
  }

  #current(id: string, attempt: number) {
    const { cluster } = this.#options
    const row = cluster.state().tasks.get(id)
    return row?.attempt === attempt && row.node === cluster.self.node && runsRemotely(row) ? row : undefined
  }

  #sweepAll(): void {
    const { cluster } = this.#options
    if (cluster.status().isLeader)
      for (const row of computesOf(cluster.state())) this.#due.add(computeName(row))
  }

  #tick(): void {
    for (const [key, task] of this.#tasks) {
      // A helper could otherwise keep a call open for as long as it likes.
      if (task.isLost) task.link?.close()
      if (this.#current(task.row.id, task.row.attempt)) continue
      task.close()
      this.#tasks.delete(key)
      this.#due.add(task.cluster)
    }
    const tasks = Map.groupBy(this.#tasks.values(), ({ cluster }) => cluster)
    for (const name of new Set([...this.#due, ...tasks.keys()]))
      this.#alone(name, () => this.#observe(name, tasks.get(name) ?? []))
  }

  async #observe(name: string, tasks: readonly RemoteTask[]): Promise<void> {
    const { cluster, submitters } = this.#options
    const submitter = submitters.of(name)
    const sweeps = this.#due.delete(name)
    const observed = await submitter.observe().catch((error: Error) => {
      for (const task of tasks) task.outage = error.message
      throw error
    })
    const jobs = new Map(observed.map((job) => [job.name, job.replicas]))
    for (const task of tasks) {
      const { job, role, index } = task.replica
      task.observe(jobs.get(job)?.find((one) => one.role === role && one.index === index) ?? null)
    }
    if (!sweeps || !jobs.size) return
    for (const job of await orphansAmong(observed, cluster))
      this.#alone(`${name}/${job}`, () => submitter.stop(job))
  }

  /** Runs work unless it is in progress, and logs the first of a series of failures. */
  #alone(target: string, work: () => Promise<void>): void {
    if (this.#busy.has(target)) return
    this.#busy.add(target)
    const failed = (err: unknown) => {
      if (!this.#outages.has(target))
        this.#options.log.warn({ err, target }, 'a call to a compute cluster failed')
      this.#outages.add(target)
    }
    void work()
      .then(() => this.#outages.delete(target), failed)
      .finally(() => this.#busy.delete(target))
  }
}
