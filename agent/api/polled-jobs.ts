import { setTimeout as delay } from 'node:timers/promises'
import { ProblemError } from '../../contract/index.ts'

interface Job<Progress, Result> {
  readonly progress: Progress
  readonly done: Promise<Result>
  readonly stop: AbortController
  /** Ends the job when its client has stopped asking. */
  readonly lease: NodeJS.Timeout
}

const pollMs = 1000

/** Long work that runs on this agent for as long as its client repeats the request. */
export class PolledJobs<Progress extends object, Result> {
  readonly #jobs = new Map<string, Job<Progress, Result>>()
  readonly #leaseMs: number

  constructor(leaseMs = 120_000) {
    this.#leaseMs = leaseMs
  }

  /**
   * Starts the job with this key unless it runs, and waits up to a second for it. `run` updates `progress` in place.
   * The result is null until the job has finished. Throws what the job throws.
   */
  async poll(
    key: string,
    progress: Progress,
    run: (signal: AbortSignal) => Promise<Result>,
  ): Promise<[Progress, Result | null]> {
    const job = this.#jobs.get(key) ?? this.#start(key, progress, run)
    job.lease.refresh()
    if (!(await Promise.race([Promise.allSettled([job.done]), delay(pollMs, false, { ref: false })])))
      return [job.progress, null]
    if (this.#jobs.get(key) === job) this.#end(key)
    return [job.progress, await job.done]
  }

  close(): void {
    for (const key of this.#jobs.keys()) this.#end(key)
  }

  #start(key: string, progress: Progress, run: (signal: AbortSignal) => Promise<Result>) {
    const stop = new AbortController()
    const done = run(stop.signal)
    // A failure also ends the job's other downloads.
    done.catch(() => stop.abort())
    const job = { progress, done, stop, lease: setTimeout(() => this.#end(key), this.#leaseMs).unref() }
    this.#jobs.set(key, job)
    return job
  }

  #end(key: string): void {
    const job = this.#jobs.get(key)
    this.#jobs.delete(key)
    clearTimeout(job?.lease)
    job?.stop.abort(new ProblemError('busy', 'The download was cancelled.'))
  }
}
