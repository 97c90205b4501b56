// On a full cluster, an update takes the old replica's resources. If it fails, a pending job must not get them.
import type { Resources } from '../../../contract/index.ts'
import { endpointOf, isLive, replicasOf, revisionOf } from '../resources/endpoints.ts'
import type { Nomination, TaskRow, WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'

/** Enough for the controller to add a replica, also after an election. */
const holdMs = 60_000

/** Holds the resources of an update's replica that has ended before it was ready. `before` is its row until then. */
export function holdAfterFailedUpdate(tx: Transaction, before: WorkloadRow, task: TaskRow | undefined): void {
  const { id, replica, nominated, spec } = before
  const row = replica && endpointOf(tx.state, replica.endpoint)
  if (!row || !task || task.server || spec.cluster) return
  const { stable, size } = row.status
  if (row.spec.stopped || stable === null || stable === replica.revision) return
  if (replicasOf(tx.state, row.id).filter(({ state }) => state === 'ready').length >= size) return
  const until = new Date(Date.parse(tx.at) + holdMs).toISOString()
  const { node, gpus, resources } = task
  const held = node ? { until, places: [{ node, gpus, resources }], exclusive: true as const } : nominated
  const needed = revisionOf(row, stable)?.template.spec.roles['server']?.resources
  // After a preemption, the resources belong to the workload that caused it.
  if (!held || !needed || before.preempted?.length) return
  tx.put('workloads', id, {
    ...tx.getOrThrow('workloads', id, 'workload'),
    nominated: limitedTo(needed, held),
  })
  passHeldResources(tx, row.id)
}

/** No quota counts held resources, so an endpoint holds only what its old revision needs. */
function limitedTo(needed: Resources, held: Nomination): Nomination {
  const places = held.places.map(({ node, gpus, resources }) => {
    const least = (kind: keyof Resources) => Math.min(resources[kind], needed[kind])
    return {
      node,
      gpus: gpus.slice(0, Math.ceil(needed.gpu)),
      resources: { cpu: least('cpu'), memory: least('memory'), gpu: least('gpu'), disk: least('disk') },
    }
  })
  return { ...held, places }
}

/** Passes the resources that an ended replica holds to a pending one of the same endpoint. */
export function passHeldResources(tx: Transaction, endpoint: string): void {
  const all = replicasOf(tx.state, endpoint)
  const from = all.findLast((one) => !isLive(one) && one.workload.nominated)?.workload
  const to = all.find(({ state, workload }) => state === 'pending' && !workload.nominated)?.workload
  if (!from?.nominated || !to) return
  tx.put('workloads', from.id, { ...from, nominated: null })
  if (from.nominated.until > tx.at) tx.put('workloads', to.id, { ...to, nominated: from.nominated })
}
