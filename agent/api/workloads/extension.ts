import { type Actor, formatUtc, permits, ProblemError } from '../../../contract/index.ts'
import { tried } from '../../state/apply.ts'
import type { WorkloadRow } from '../../state/state.ts'
import { limitOf, workloadOf } from '../../state/workloads.ts'
import { delayedBy } from '../../scheduler/delays.ts'
import { inSlices } from '../../scheduler/slices.ts'
import { surroundingsOf } from '../../scheduler/surroundings.ts'
import type { ServiceDeps } from '../context.ts'
import { namesFor } from '../access/redact.ts'

/**
 * Adds `seconds` to the time limit. Throws ProblemError `conflict` if that would delay another workload's announced
 * start, unless the actor is an admin.
 */
export async function extend(
  { cluster, now = Date.now }: ServiceDeps,
  actor: Actor,
  row: WorkloadRow,
  seconds: number,
): Promise<void> {
  const state = cluster.state()
  const timeout_seconds = (limitOf(state, row) ?? 0) + seconds
  const command = { type: 'workload.extend', id: row.id, timeout_seconds } as const
  const workload = workloadOf(state, row.id)
  if (workload && !permits(actor, 'queue:admin')) {
    const surroundings = surroundingsOf(cluster, now)
    const longer = tried(state, command, surroundings.now)
    const hold = await inSlices(delayedBy(workload, { state, longer }, surroundings))
    if (hold) {
      const { name } = namesFor(actor, state)({ workload: hold.owner.id, name: hold.owner.name })
      throw new ProblemError(
        'conflict',
        `Cannot extend ${row.name}: ${name} is waiting for its resources and is scheduled to start by ${formatUtc(hold.at)}.`,
        { hint: 'Choose a time limit that ends before then, or ask an admin to extend it.' },
      )
    }
  }
  await cluster.propose(command, actor)
}
