import { isFinal, permits, ProblemError, type WorkloadSpec } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { CommandOf } from '../../../state/commands.ts'
import {
  type EndpointRow,
  isLive,
  modelsOf,
  replicaSharing,
  replicasOf,
  revisionOf,
  scaledDown,
  trafficOf,
} from '../../../state/resources/endpoints.ts'
import { withModelPaths } from '../../../state/resources/models.ts'
import { publicName } from '../../../state/settings/public-name.ts'
import { replicaSpec } from './replica-spec.ts'
import type { Revision, State } from '../../../state/state.ts'
import type { Transaction } from '../../../state/core/transaction.ts'
import { userActorOf } from '../../../state/users/user-ids.ts'
import { workloadOf } from '../../../state/workloads/queries.ts'
import { passHeldResources } from '../../../state/tasks/failed-update.ts'
import { tasksFor, waits } from '../../../state/tasks/gangs.ts'
import { recheckModels } from '../../../state/scheduling/host-path-rules.ts'
import { checkActive, sizeOfSpec } from '../../../state/workloads/limits.ts'
import { preemptionBounds } from '../../../state/scheduling/preemption.ts'
import { getEndpoint, setStatus, withRevision } from './revisions.ts'
import { requestStop } from '../../../state/workloads/status.ts'
import { create } from '../../../state/workloads/rules.ts'
import { pendingPart } from '../../../state/tasks/suspended.ts'
import { suspendIdle } from '../../../state/tasks/eviction.ts'

/** A failure after this many ms without one starts the back-off again. */
const failuresForgottenMs = 10 * 60_000

const outdated = (id: string) =>
  new ProblemError('stale_attempt', `Endpoint ${id} has changed since this decision.`)

function getRevision(row: EndpointRow, number: number): Revision {
  const revision = revisionOf(row, number)
  if (!revision) throw outdated(row.id)
  return revision
}

export function scale(tx: Transaction, { id, size }: CommandOf<'endpoint.scale'>): void {
  setStatus(tx, getEndpoint(tx, id), { size })
}

export function addReplica(
  tx: Transaction,
  { id, revision, created }: CommandOf<'endpoint.add_replica'>,
): void {
  const row = getEndpoint(tx, id)
  if (created !== row.status.created || row.spec.stopped) throw outdated(id)
  const { owner } = row
  const user = userActorOf(tx.state, owner)
  if (!user || !permits(user, 'endpoint:create'))
    throw new ProblemError('forbidden', `The endpoint's owner, ${owner}, can no longer run workloads.`)
  const wanted = getRevision(row, revision)
  if (wanted.refused) throw new ProblemError('invalid_spec', wanted.refused)
  const spec = withModelPaths(tx.state, replicaSpec(row, wanted))
  checkActive(tx.state, owner, sizeOfSpec(spec))
  const replica = `rep-${Date.parse(tx.at).toString(36)}-${tx.index.toString(36)}`
  create(tx, {
    type: 'workload.create',
    kind: 'replica',
    id: replica,
    spec: nearModel(tx.state, row, wanted, spec),
    owner,
  })
  tx.put('workloads', replica, {
    ...tx.getOrThrow('workloads', replica, 'workload'),
    replica: { endpoint: id, revision },
    ...(wanted.template.runs_as && { runs_as: wanted.template.runs_as }),
    sharing: replicaSharing(row.sharing),
  })
  // An old replica must not be stopped for one whose files have changed.
  if (revision !== row.status.stable) recheckModels(tx, replica)
  setStatus(tx, row, { created: created + 1 })
  passHeldResources(tx, id)
}

/** Adds a preference for the node that last had the model, on its disk and perhaps in its page cache. */
function nearModel(state: State, row: EndpointRow, wanted: Revision, spec: WorkloadSpec): WorkloadSpec {
  if (spec.cluster) return spec
  const models = modelsOf(wanted)
  const last = replicasOf(state, row.id).findLast((one) => {
    const revision = revisionOf(row, one.revision)
    if (!revision || !one.task.node || (revision === wanted && isLive(one))) return false
    return modelsOf(revision).some((model) => models.includes(model))
  })
  // The node may be the cause of a failure.
  const node = last?.state === 'failed' ? undefined : state.nodes.get(last?.task.node ?? '')
  if (!node) return spec
  return { ...spec, affinities: [{ attribute: 'node', operator: '=', values: [node.name], weight: 1 }] }
}

export function failed(
  tx: Transaction,
  { id, revision, reason, replica }: CommandOf<'endpoint.failed'>,
): void {
  const row = getEndpoint(tx, id)
  const ended = replicasOf(tx.state, id).find(({ workload }) => workload.id === replica)
  if (replica !== undefined) {
    if (!ended?.workload.replica || ended.workload.replica.counted) throw outdated(id)
    tx.put('workloads', replica, { ...ended.workload, replica: { ...ended.workload.replica, counted: true } })
  }
  const before = revisionOf(row, revision)
  if (!before) return
  const last = before.failure
  const isRepeated = last && Date.parse(tx.at) - Date.parse(last.at) < failuresForgottenMs
  const count = isRepeated ? last.count + 1 : 1
  const failure = { reason, at: tx.at, count, at_start: !ended?.task.server, recovered: false }
  setStatus(tx, row, { revisions: withRevision(row, { ...before, failure }) })
  const text = message('endpoint.failed', { name: id, revision, cause: reason.text })
  tx.event('endpoint.failed', { kind: 'endpoint', id }, text, reason)
}

export function ready(tx: Transaction, { id, revision }: CommandOf<'endpoint.ready'>): void {
  const row = getEndpoint(tx, id)
  const before = getRevision(row, revision)
  const isStable = row.status.stable === revision
  if (!isStable && trafficOf(row, revision) !== 100) throw outdated(id)
  const failure = before.failure && { ...before.failure, recovered: true }
  setStatus(tx, row, { stable: revision, revisions: withRevision(row, { ...before, served: true, failure }) })
  const text = message('endpoint.rolled_out', { name: id, revision })
  if (!isStable) tx.event('endpoint.rolled_out', { kind: 'endpoint', id }, text)
}

/** The nomination keeps the endpoint, which may wake again at once, from taking its capacity back. */
export function yieldTo(
  tx: Transaction,
  { waiter: id, places, replicas }: CommandOf<'endpoints.yield'>,
): void {
  const waiter = workloadOf(tx.state, id)
  if (!waiter || waiter.stop_requested || !tasksFor(tx, waiter).map(pendingPart).some(waits))
    throw new ProblemError('conflict', `${id} is not pending.`)
  let longest = 0
  for (const { id: replica, scales_down } of replicas) {
    const workload = tx.getOrThrow('workloads', replica, 'workload')
    const row = getEndpoint(tx, workload.replica?.endpoint ?? '')
    const task = tx.getOrThrow('tasks', workload.tasks[0] ?? '', 'task')
    if (workload.stop_requested || isFinal(workload.state) || task.suspension) throw outdated(row.id)
    if (!scales_down || !suspendIdle(tx, task, scaledDown)) requestStop(tx, workload, scaledDown)
    longest = Math.max(
      longest,
      ...Object.values(workload.spec.roles).map((role) => role.server?.drain_seconds ?? 0),
    )
    if (!scales_down) continue
    const all = replicasOf(tx.state, row.id)
    const left = all.filter(({ state }) => state === 'ready').length
    setStatus(tx, row, { size: Math.max(0, Math.min(left, row.status.size - 1)) })
    // The endpoint has had its turn, so it must not keep earlier places in the queue.
    for (const one of all)
      if (one.state === 'pending' && one.revision === row.status.stable)
        requestStop(tx, one.workload, scaledDown)
    tx.record(
      'endpoint.yielded',
      { kind: 'endpoint', id: row.id },
      { name: row.id, waiter: publicName(waiter) },
    )
  }
  const until = new Date(Date.parse(tx.at) + longest * 1000 + preemptionBounds.nominatedMs).toISOString()
  const row = tx.getOrThrow('workloads', id, 'workload')
  tx.put('workloads', id, { ...row, nominated: { until, places, exclusive: true } })
}
