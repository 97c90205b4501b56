import type { Replica } from '../../cluster/testing/replica.ts'
import { plan } from '../plan.ts'
import { calm, type Surroundings } from '../surroundings.ts'

/** Plans and applies one pass. Returns the placed and preempted workloads, and throws if a command is rejected. */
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

/** Reports that a preempted workload's first task has stopped. */
export function leave(replica: Replica, id: string): void {
  replica.report(`${id}-worker-0`, 'Stopped', { finished_at: replica.at })
}

/** Like `pass`, but also records pending reasons, as the leader does. Returns the placed workloads. */
export function passAndTell(replica: Replica): string[] {
  const { commands, place, wait } = plan(replica.state, calm(replica.now))
  for (const command of commands) replica.do(command)
  for (const { workload: id, reason } of wait) replica.do({ type: 'workload.wait', id, reason })
  return place.map(({ workload }) => workload)
}
