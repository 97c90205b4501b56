import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { idlePercent } from '../../../contract/cluster/gpu-use.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import type { LogRecord } from '../../store/store.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { GpuUse, RunnerContext } from '../attempt/context.ts'
import { addWarnings, reportAgain } from '../attempt/notes.ts'
import type { Found } from '../attempt/runtime.ts'
import { gpuErrorCause, gpusOf, isGpuError } from '../attempt/gpu-errors.ts'

type Context = Pick<RunnerContext, 'cluster' | 'reports' | 'streams' | 'gpuUse' | 'log'>

/** The node reads its GPUs about this often. */
const sampleMs = 3000
/** After a longer time without a sample, as in a restart of the agent, the GPU may have been used. */
const maxGapMs = 30_000
const minRunMs = 10 * 60_000
/** In characters. The rest of a line is not searched. */
const maxLineLength = 1000
/** The driver of WSL lists no processes. */
const isWsl = existsSync('/dev/dxg')

/** Warns a job that cannot use its GPU, or that never did. It never stops the job. */
export class GpuUseWatch {
  readonly #attempt: Attempt
  readonly #context: Context
  readonly #warned = Promise.withResolvers<void>()
  #readsLog: boolean
  /** On the attempt's clock: the time until which every sample has shown unused GPUs. Undefined once that is in doubt. */
  #unusedUntil: number | undefined

  constructor(attempt: Attempt, context: Context) {
    this.#attempt = attempt
    this.#context = context
    this.#readsLog = attempt.workload.kind === 'experiment'
  }

  /** Warns of the first GPU error in the log. Later ones are usually its consequences. */
  async read(records: readonly LogRecord[]): Promise<void> {
    if (!this.#readsLog) return
    const line = records.find(({ l }) => isGpuError(l.slice(0, maxLineLength)))?.l.slice(0, maxLineLength)
    if (!line) return
    const gpus = gpusOf(this.#context.cluster.state(), this.#attempt.task)
    // Libraries print these when they only look for a GPU, so they are normal in a job for CPUs.
    if (!gpus.hasGpu && /CUDA initialization|insufficient|Found no NVIDIA driver/.test(line)) return
    const cause = gpuErrorCause(line, gpus)
    this.#readsLog = false
    await addWarnings(this.#attempt, this.#context, cause ? [cause] : [])
    this.#warned.resolve()
  }

  /** Samples the GPUs, and reports the warning of `read` at once, until `signal` aborts. */
  async watch(found: Found, signal: AbortSignal): Promise<void> {
    const { task, workload, record } = this.#attempt
    // If the attempt has ended by then, its final report has the warning.
    this.#warned.promise
      .then(() => reportAgain(this.#attempt, found, this.#context, signal))
      .catch(() => undefined)
    if (workload.kind !== 'experiment' || !task.gpus.length || isWsl) return
    this.#unusedUntil = record.beganAt
    while (this.sample()) await delay(sampleMs, undefined, { signal })
  }

  /** Takes one sample. Returns whether the GPUs are still known to be unused. */
  sample(): boolean {
    const now = this.#attempt.clock()
    const isGapless = now - (this.#unusedUntil ?? -Infinity) <= maxGapMs
    const areUnused = this.#attempt.task.gpus.every((uuid) => this.#isUnused(this.#context.gpuUse?.(uuid)))
    this.#unusedUntil = isGapless && areUnused ? now : undefined
    return this.#unusedUntil !== undefined
  }

  /** Adds a warning to an ended attempt that has run for over ten minutes without a process on any of its GPUs. */
  async finish(): Promise<void> {
    const { task, workload, record } = this.#attempt
    const unusedMs = (this.#unusedUntil ?? -Infinity) - (record.beganAt ?? Infinity)
    if (unusedMs <= minRunMs) return
    const name = workload.tasks.length > 1 ? taskName(task) : null
    await addWarnings(this.#attempt, this.#context, [message('gpu_use.never', { task: name })])
  }

  /** MIG instances, simulated GPUs and GPUs that could not be read have no utilization. */
  #isUnused(use: GpuUse | undefined): boolean {
    if (!use?.processes || use.utilization_percent === null) return false
    const mayBeOwn = use.processes.some(({ task, kind }) =>
      task ? task === this.#attempt.task.id : kind === 'compute',
    )
    return !mayBeOwn && use.utilization_percent <= idlePercent
  }
}
