import type { Replica } from '../../cluster/testing/replica.ts'
import { plan } from '../plan.ts'
import { calm, type Surroundings } from '../surroundings.ts'

/**
 * What the planner finds now is done, in its order, and throws where the rules refuse it; answers which workloads were
 * placed and which made to leave.
 */
export function pass(
  replica: Replica,
  more: Partial<Surroundings> = {},
): { placed: string[]; left: string[] } {
  const { commands, place, preempt } = plan(replica.state, { ...calm(replica.now), ...more })
  for (const command of commands) replica.do(command)
  return {
    placed: place.map(({ workload }) => workload),
    left: preempt.flatMap(({ victims }) => victims.map(({ workload }) => workload)),
  }
}

export const begin = (replica: Replica, id: string): void =>
  replica.report(`${id}-worker-0`, 'Running', { started_at: replica.at })

/** Whoever was made to leave has. */
export function leave(replica: Replica, id: string): void {
  replica.report(`${id}-worker-0`, 'Stopped', { finished_at: replica.at })
}

/** A pass as the leader makes it: it also tells why things wait. Answers what was placed. */
export function passAndTell(replica: Replica): string[] {
  const { commands, place, wait } = plan(replica.state, calm(replica.now))
  for (const command of commands) replica.do(command)
  for (const { workload: id, reason } of wait) replica.do({ type: 'workload.wait', id, reason })
  return place.map(({ workload }) => workload)
}
