import type { StoredReason } from '../../../contract/index.ts'
import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
import { message, reasonView } from '../../../contract/messages/cluster.ts'
import {
  contextOf,
  type EndpointRow,
  isAsleep,
  isLive,
  type Replica,
  replicaSharing,
  replicasOf,
  scaledDown,
  revisionOf,
  servingRevision,
  trafficOf,
  updateFailed,
  whyUnavailable,
} from '../../state/resources/endpoints.ts'
import { requestStop } from '../../state/workloads/status.ts'
import { deploy, edit, type Release } from './rules/revisions.ts'
import type { EndpointStatus, Revision, State } from '../../state/state.ts'
import type { KindTable } from '../../state/core/kind-table.ts'
import { shownReason } from '../../state/tasks/suspended.ts'

export const endpointTable: KindTable<'endpoint'> = {
  deletion: 'permanent',
  refs: ({ code }) => (code ? [`blob:${code.upload}`] : []),
  afterPut: (tx, row, release) => deploy(tx, row as EndpointRow, release as Release),
  work: {
    isActive: (row) => !(row as EndpointRow).spec.stopped,
    stop: (tx, { id }) => edit(tx, { type: 'endpoint.edit', id, patch: { stopped: true } }),
  },

  /** Replicas follow the endpoint's sharing, and stop when it is deleted. */
  checkChange(tx, { id, sharing }, after) {
    if (after?.sharing === sharing) return
    for (const replica of replicasOf(tx.state, id)) {
      const { workload } = replica
      if (after) tx.put('workloads', workload.id, { ...workload, sharing: replicaSharing(after.sharing) })
      else if (isLive(replica) || isAsleep(replica)) requestStop(tx, workload, scaledDown)
    }
  },
  status: {
    initial: (): EndpointStatus => ({ revisions: [], target: 0, stable: null, size: 0, created: 0 }),
    view: (state, row) => statusView(state, row as EndpointRow),
  },
}

function statusView(state: State, row: EndpointRow) {
  const replicas = replicasOf(state, row.id).map((one, _, all) => withUpdateNote(state, row, one, all))
  const phase = stateOf(row, replicas)
  return {
    state: phase,
    reason: reasonView(reasonOf(state, row, phase, replicas)),
    path: `/endpoints/${row.id}`,
    protocols: [...(servingRevision(row)?.template.protocols ?? [])],
    model_task: servingRevision(row)?.template.task ?? null,
    vision: servingRevision(row)?.template.vision ?? false,
    context_tokens: contextOf(row) ?? null,
    revision: row.status.target,
    stable_revision: row.status.stable,
    ready_replicas: replicas.filter((one) => one.state === 'ready').length,
    replicas: replicas.map((one) => replicaView(state, one)).reverse(),
    revisions: row.status.revisions.map((one) => revisionView(row, one)).reverse(),
  }
}

/** The pending reason alone would suggest that an update is stuck behind its own old replica. */
function withUpdateNote(state: State, row: EndpointRow, one: Replica, all: readonly Replica[]): Replica {
  const { task, revision, workload } = one
  const old = all.find(
    (other) =>
      other.state === 'ready' &&
      other.revision !== revision &&
      state.nodes.get(other.task.node ?? '')?.upcoming?.includes(task.id),
  )
  if (!old || one.state !== 'pending' || !task.reason || trafficOf(row, revision) < 100) return one
  const text = message('endpoint.prefetching', {
    old: old.revision,
    id: workload.id,
    cause: task.reason.text,
  })
  return { ...one, task: { ...task, reason: { code: 'prefetching', text } } }
}

function stateOf(row: EndpointRow, replicas: readonly Replica[]): Endpoint['state'] {
  const has = (state: Replica['state']) => replicas.some((one) => one.state === state)
  const { target, stable, size } = row.status
  if (row.spec.stopped) return 'stopped'
  if (has('ready')) return stable === null || stable === target || updateFailed(row) ? 'ready' : 'updating'
  if (has('starting')) return 'starting'
  if (replicas.some(isLive)) return 'pending'
  if (servingRevision(row)?.failure?.recovered === false) return 'failed'
  return size > 0 ? 'starting' : 'idle'
}

function reasonOf(
  state: State,
  row: EndpointRow,
  phase: Endpoint['state'],
  replicas: readonly Replica[],
): StoredReason | null {
  const { target: revision, stable } = row.status
  const failure = revisionOf(row, revision)?.failure
  if (failure && stable !== null && updateFailed(row) && phase !== 'failed')
    return {
      code: 'update_failed',
      text: message('endpoint.update_failed', { revision, stable, cause: failure.reason.text }),
    }
  if (phase === 'pending' || phase === 'starting' || phase === 'failed') return whyUnavailable(state, row)
  return replicas.find((one) => one.state === 'pending' || one.state === 'starting')?.task.reason ?? null
}

const replicaView = ({ nodes }: State, { workload, task, revision, state }: Replica) => ({
  id: workload.id,
  revision,
  state,
  node: nodes.get(task.node ?? '')?.name ?? null,
  ...(workload.spec.cluster && { cluster: workload.spec.cluster }),
  reason: reasonView(shownReason(task)),
  created_at: workload.created_at,
  ready_at: task.server?.since ?? null,
})

function revisionView(
  row: EndpointRow,
  { revision, model, template, failure, context, created_at }: Revision,
) {
  const { image = null, resources, defaulted } = Object.values(template.spec.roles)[0] ?? {}
  return {
    revision,
    model: model && `${model.id}@${model.version}`,
    file: model?.file ?? undefined,
    base: template.base?.ref,
    runtime: template.runtime,
    image,
    resources,
    defaulted,
    context_tokens: context,
    memory: template.estimate?.memory,
    notes: template.estimate?.notes.map((text) =>
      reasonView({ code: text.key.replace('sizing.', ''), text }),
    ),
    warnings: template.warnings?.map((text) => reasonView({ code: text.key, text })),
    traffic_percent: trafficOf(row, revision),
    failure: failure && !failure.recovered ? reasonView(failure.reason) : null,
    created_at,
  }
}
