import {
  type Actor,
  type Experiment,
  failedWith,
  formatUtc,
  permits,
  ProblemError,
} from '../../../contract/index.ts'
import { tried } from '../../state/apply.ts'
import type { CommandOf } from '../../state/commands.ts'
import { hasProcesses } from '../../state/scheduling/allocations.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import { limitOf, workloadOf } from '../../state/workloads/queries.ts'
import { delayedBy } from '../../scheduler/delays.ts'
import { inSlices } from '../../plan-loop/slices.ts'
import { surroundingsOf } from '../../scheduler/surroundings.ts'
import type { ServiceDeps } from '../context.ts'
import { namesFor } from '../access/redact.ts'
import { tasksOf } from '../access/authorize.ts'
import { viewOf } from './submit.ts'

const isRunning = (state: State, row: WorkloadRow) => tasksOf(state, row).some(hasProcesses)

/** Adds `seconds` to the time limit. Throws like `proposeUnlessDelaying`. */
export function extend(
  deps: ServiceDeps,
  actor: Actor,
  row: WorkloadRow,
  seconds: number,
): Promise<Experiment> {
  const timeout_seconds = (limitOf(deps.cluster.state(), row) ?? 0) + seconds
  const propose = () =>
    proposeUnlessDelaying(deps, actor, row, { type: 'workload.extend', id: row.id, timeout_seconds })
  const wasRunning = isRunning(deps.cluster.state(), row)
  return propose().catch((error: unknown) => {
    // A job that has started meanwhile needs the checks of a running one.
    if (failedWith(error, 'conflict') && !wasRunning) return deps.cluster.barrier().then(propose)
    throw error
  })
}

/**
 * Proposes a command that may raise the time limit. Throws ProblemError `conflict` if running tasks would then delay
 * another workload's announced start, unless the actor is an admin.
 */
export async function proposeUnlessDelaying(
  { cluster, now = Date.now }: ServiceDeps,
  actor: Actor,
  row: WorkloadRow,
  command: CommandOf<'workload.extend' | 'workload.edit'>,
): Promise<Experiment> {
  const state = cluster.state()
  const workload = workloadOf(state, row.id)
  const isChecked = !permits(actor, 'queue:admin')
  if (workload && isChecked) {
    const surroundings = surroundingsOf(cluster, now)
    const longer = tried(state, command, surroundings.now)
    const isLonger = (workloadOf(longer, row.id)?.limit_seconds ?? 0) > (workload.limit_seconds ?? Infinity)
    const hold = isLonger && (await inSlices(delayedBy(workload, { state, longer }, surroundings)))
    if (hold) {
      const { name } = namesFor(actor, state)({ workload: hold.owner.id, name: hold.owner.name })
      throw new ProblemError(
        'conflict',
        `Cannot extend ${row.name}: ${name} is waiting for its resources and is scheduled to start by ${formatUtc(hold.at)}.`,
        { hint: 'Choose a time limit that ends before then, or ask an admin to extend it.' },
      )
    }
  }
  const while_pending = isChecked && !isRunning(state, row)
  const queue_position = await cluster.propose({ ...command, while_pending }, actor)
  return { ...viewOf(cluster.state(), row.id), ...(queue_position && { queue_position }) }
}
