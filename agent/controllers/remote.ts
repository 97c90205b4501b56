import type { Cluster } from '../cluster-interface/cluster.ts'
import { planRemote, type RemoteStep } from '../scheduler/remote.ts'
import { surroundingsOf } from '../scheduler/surroundings.ts'
import { workloadRefs } from '../state/core/references.ts'
import { waits } from '../state/tasks/gangs.ts'
import type { State } from '../state/state.ts'
import type { Controller } from './controller.ts'

/** The other controllers wait while these are proposed. Applying them starts the next pass. */
const commandsPerPass = 32
/** Liveness, retry delays, quotas and access are checked this often. */
const periodMs = 1000

/** Places the gangs of compute clusters on supervisors, and replaces lost supervisors. One ID stands for all of them. */
export function remoteController(cluster: Cluster): Controller {
  const all = ({ workloads }: State) => (workloadRefs.has(workloads, 'remote:active') ? ['all'] : [])
  return {
    name: 'remote',
    all,
    affected({ changed }, state) {
      const isRemote = (id: string) => state.workloads.get(state.tasks.get(id)?.workload ?? '')?.spec.cluster
      return all(state).filter(() => [...(changed.get('tasks') ?? [])].some(isRemote))
    },
    reconcile(state, _, now) {
      if (!all(state).length) return {}
      const commands: RemoteStep[] = []
      for (const step of planRemote(
        state,
        surroundingsOf(cluster, () => now),
      ))
        if (!isRecorded(state, step) && commands.push(step) === commandsPerPass) break
      return { commands, runAt: now + periodMs }
    },
  }
}

/** The figures in a pending reason change often, so only a new cause is written to the log. */
function isRecorded({ workloads, tasks }: State, step: RemoteStep): boolean {
  if (step.type !== 'workload.wait') return false
  const rows = workloads.get(step.id)?.tasks.flatMap((id) => tasks.get(id) ?? []) ?? []
  return rows.filter(waits).every(({ reason }) => reason?.code === step.reason.code)
}
