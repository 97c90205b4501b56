import { setTimeout as delay } from 'node:timers/promises'
import { type Actor, failedWith } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { WorkloadRow } from '../../state/state.ts'

type Proposer = Pick<Cluster, 'state' | 'propose'>

/** A resume on a free GPU takes less than this many ms, and a client waits longer for a response. */
const resumeMs = 15_000

/** Queues a session for its GPU if it is suspended, or restarts it on any. The caller checks the actor's access. */
export async function wakeSession(
  cluster: Proposer,
  actor: Actor,
  row: WorkloadRow,
  restart = false,
): Promise<void> {
  const task = cluster.state().tasks.get(row.tasks[0] ?? '')
  if (!row.session || !task?.suspension || (task.suspension.wanted && !restart)) return
  await cluster
    .propose({ type: 'task.wake', task: task.id, attempt: task.attempt, restart }, actor)
    .catch((error: unknown) => {
      // The suspension has just ended.
      if (!failedWith(error, 'stale_attempt')) throw error
    })
}

/** Like `wakeSession`, and waits a short while until the session runs. */
export async function resumeSession(cluster: Proposer, actor: Actor, row: WorkloadRow): Promise<void> {
  await wakeSession(cluster, actor, row)
  const isWaiting = () => row.session && cluster.state().tasks.get(row.tasks[0] ?? '')?.suspension
  for (const end = performance.now() + resumeMs; isWaiting() && performance.now() < end;) await delay(100)
}
