import {
  type ExperimentSpec,
  formatBytes,
  isFinal,
  jsonBytes,
  limits,
  ProblemError,
} from '../../../contract/index.ts'
import { tasksOfSpec } from '../spec-tasks.ts'
import type { ExperimentRow, State } from '../state.ts'

/** How much of every agent's memory some experiments take. */
export interface Size {
  readonly experiments: number
  readonly tasks: number
  readonly bytes: number
}

/** The archivist keeps this much of finished experiments in memory, over all users. */
export const keptFinished = { tasks: 5000, bytes: 32 * 1024 ** 2 } as const

const known = new WeakMap<object, number>()
function bytesOf(value: object | undefined): number {
  if (!value) return 0
  const bytes = known.get(value) ?? jsonBytes(value)
  known.set(value, bytes)
  return bytes
}

/** Bytes of the parts of an experiment that its user wrote. */
export const bytesOfRow = ({
  spec,
  tags,
  description = '',
}: Pick<ExperimentRow, 'spec' | 'tags' | 'description'>): number =>
  bytesOf(spec) + bytesOf(tags) + description.length

export const sizeOfSpec = (spec: ExperimentSpec): Size => ({
  experiments: 1,
  tasks: tasksOfSpec(spec).length,
  bytes: bytesOf(spec),
})

/** Throws ProblemError `limit_exceeded` or `rate_limited` if the owner's experiments cannot grow by `added`. */
export function checkActive({ experiments }: Pick<State, 'experiments'>, owner: string, added: Size): void {
  const active = { ...added }
  const finished = { tasks: 0, bytes: 0 }
  experiments.forEach((row) => {
    if (row.owner !== owner) return
    const sum = isFinal(row.state) ? finished : active
    if (sum === active) active.experiments++
    sum.tasks += row.tasks.length
    sum.bytes += bytesOfRow(row)
  })
  if (active.experiments > limits.activeExperiments) throw exceeded(`${limits.activeExperiments} experiments`)
  if (active.tasks > limits.activeTasks) throw exceeded(`${limits.activeTasks} tasks`)
  if (active.bytes > limits.activeBytes) throw exceeded(`${formatBytes(limits.activeBytes)} of specs`)
  // Submitting and stopping in a loop could outrun the archivist.
  if (
    finished.tasks > keptFinished.tasks + 2 * limits.activeTasks ||
    finished.bytes > keptFinished.bytes + 2 * limits.activeBytes
  )
    throw new ProblemError(
      'rate_limited',
      'Too many of your finished experiments are waiting to be archived.',
    )
}

const exceeded = (limit: string) =>
  new ProblemError('limit_exceeded', `A user can have at most ${limit} pending or running.`, {
    hint: 'Wait for some of your experiments to finish, or stop them with `submarine experiment stop`.',
  })
