import { z } from 'zod'
import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { occupantsOf } from '../../state/scheduling/allocations.ts'
import { volumeNeeding } from '../../state/volumes/volume-use.ts'
import type { NodeRow, State } from '../../state/state.ts'
import type { ServiceDeps } from '../context.ts'
import { livenessOf } from '../views.ts'
import { NodeQuestion } from './node-question.ts'
import { unsavedOf } from '../../state/tasks/unsaved.ts'

export interface DataAtRisk {
  /** Each of these prevents a removal without force. */
  readonly risks: StoredReason[]
  /** False if the node does not respond, and so may have data of which the cluster knows nothing. */
  readonly complete: boolean
}

/** Returns the function that finds everything that would be lost with a node. It checks no permissions. */
export function createDataAtRisk({
  cluster,
  tracking,
  replication,
}: Pick<ServiceDeps, 'cluster' | 'tracking' | 'replication'>) {
  const hasSpool = new NodeQuestion(cluster, '/has-spool', z.null(), async () => !tracking.spool.isEmpty)

  /** The last heartbeat stands in for a node that does not answer. */
  const isSpooling = async (id: string, isReachable: boolean) =>
    (isReachable ? await hasSpool.ask(id, null, 2000) : undefined) ??
    livenessOf(cluster, id).usage?.warning_texts?.some(({ key }) => key === 'warning.runs_spooled')

  return async function dataAtRisk(row: NodeRow): Promise<DataAtRisk> {
    if (row.tie_breaker) return { risks: [], complete: true }
    const { id, name: node } = row
    // A task that ends during the check is then either running in this state, or has its outputs counted.
    const state = cluster.state()
    const stored = (await replication.read({ exact: true })).nodes.find((one) => one.id === id)
    const complete = stored?.reachable ?? false
    const risks: StoredReason[] = []
    const add = (code: string, text: StoredReason['text']) => risks.push({ code, text })

    const running = occupantsOf(state, id).map((task) => task.id)
    if (running.length) add('running_tasks', message('at_risk.running_tasks', { node, tasks: running }))
    const lost = tasksLostWith(state, row)
    if (lost.length) add('lost_tasks', message('at_risk.lost_tasks', { node, tasks: lost }))
    const unsaved = [...cluster.state().tasks.values()].filter((task) =>
      unsavedOf(task).some((one) => one.node === id),
    )
    if (unsaved.length) add('unsaved_files', message('at_risk.unsaved', { node, count: unsaved.length }))
    const volume = volumeNeeding(state, id)?.id
    if (volume) add('volume', message('at_risk.volume', { node, volume }))
    if ((await isSpooling(id, complete)) || (await tracking.dependsOn(id)))
      add('runs', message('at_risk.runs', { node }))
    if (stored?.only_replica.items)
      add('only_replica', message('at_risk.only_replica', { node, ...stored.only_replica }))
    return { risks, complete }
  }
}

/** Returns the tasks with an attempt that the cluster has ended since the node became unreachable. */
function tasksLostWith({ tasks }: State, { id, unreachable_since: since }: NodeRow): string[] {
  if (!since) return []
  return [...tasks.values()]
    .filter((task) =>
      [task, ...(task.past ?? [])].some(
        ({ node, started_at, finished_at, log }) =>
          node === id && started_at && !log && (finished_at ?? '') >= since,
      ),
    )
    .map((task) => task.id)
}
