import { Map as ImmutableMap } from 'immutable'
import {
  type WorkloadSpec,
  formatBytes,
  isFinal,
  jsonBytes,
  limits,
  ProblemError,
} from '../../../contract/index.ts'
import { memoize } from '../core/memoize.ts'
import { tasksOfSpec } from './spec-tasks.ts'
import type { WorkloadRow, State } from '../state.ts'

/** How much of every agent's memory some workloads take. */
export interface Size {
  readonly workloads: number
  readonly tasks: number
  readonly bytes: number
}

/** The archivist keeps this much of finished workloads in memory, over all users. */
export const keptFinished = { tasks: 5000, bytes: 32 * 1024 ** 2 } as const

const cachedBytes = memoize<object, number>(jsonBytes)
const bytesOf = (value: object | undefined) => (value ? cachedBytes(value) : 0)

/** Bytes of the parts of a workload that its user wrote. */
export const bytesOfRow = ({
  spec,
  tags,
  flow,
  description = '',
}: Pick<WorkloadRow, 'spec' | 'tags' | 'flow' | 'description'>): number =>
  bytesOf(spec) + bytesOf(tags) + bytesOf(flow?.document) + description.length

export const sizeOfSpec = (spec: WorkloadSpec): Size => ({
  workloads: 1,
  tasks: tasksOfSpec(spec).length,
  bytes: bytesOf(spec),
})

type Table = State['workloads']
/** Sizes by `active OWNER` and `finished OWNER`. */
type Totals = ImmutableMap<string, Size>
const none: Size = { workloads: 0, tasks: 0, bytes: 0 }
const totals = new WeakMap<Table, Totals>()

const plus = (a: Size, b: Size, sign = 1): Size => ({
  workloads: a.workloads + sign * b.workloads,
  tasks: a.tasks + sign * b.tasks,
  bytes: a.bytes + sign * b.bytes,
})

function withRow(before: Totals, row: WorkloadRow | undefined, sign: 1 | -1): Totals {
  if (!row) return before
  const size = { workloads: 1, tasks: row.tasks.length || 1, bytes: bytesOfRow(row) }
  return before.update(`${isFinal(row.state) ? 'finished' : 'active'} ${row.owner}`, none, (sum) =>
    plus(sum, size, sign),
  )
}

/** Carries the totals over to a table in which one row changed, so that a submission need not read every row. */
export function updateTotals(before: Table, after: Table, id: string): void {
  const known = totals.get(before)
  if (known) totals.set(after, withRow(withRow(known, before.get(id), -1), after.get(id), 1))
}

/** Throws ProblemError `limit_exceeded` or `rate_limited` if the owner's workloads cannot grow by `added`. */
export function checkActive({ workloads }: Pick<State, 'workloads'>, owner: string, added: Size): void {
  const all =
    totals.get(workloads) ?? workloads.reduce<Totals>((sum, row) => withRow(sum, row, 1), ImmutableMap())
  totals.set(workloads, all)
  const active = plus(all.get(`active ${owner}`, none), added)
  const finished = all.get(`finished ${owner}`, none)
  if (active.workloads > limits.activeExperiments) throw exceeded(`${limits.activeExperiments} experiments`)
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
