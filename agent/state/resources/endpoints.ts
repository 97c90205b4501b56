import { retryDelay } from '../../../contract/api/retry-delay.ts'
import { isFinal, type Sharing, type StoredReason } from '../../../contract/index.ts'
import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { lacksHostPath } from '../scheduling/host-paths.ts'
import { readableVersion, resolveModel } from './models.ts'
import { resourceOf, resourceRefs, workloadRefs } from '../core/references.ts'
import type { EndpointStatus, Failure, ResourceRow, Revision, State, TaskRow, WorkloadRow } from '../state.ts'
import { isAbandoned } from '../tasks/suspended.ts'

export type EndpointRow = ResourceRow<SpecOf<'endpoint'>> & { readonly status: EndpointStatus }
type Rows = Pick<State, 'workloads' | 'tasks'>

export const endpointOf = (state: Pick<State, 'resources'>, id: string) =>
  resourceOf(state, 'endpoint', id) as EndpointRow | undefined

export const allEndpoints = ({ resources }: Pick<State, 'resources'>) =>
  resourceRefs.find(resources, 'kind:endpoint') as EndpointRow[]

export const revisionOf = ({ status }: EndpointRow, number: number | null): Revision | undefined =>
  status.revisions.find(({ revision }) => revision === number)

/** Returns the stable and the target revision, which may be the same. */
export const currentRevisions = ({ status: { revisions, stable, target } }: EndpointRow): Revision[] =>
  revisions.filter(({ revision }) => revision === stable || revision === target)

/** Returns the endpoints whose stable or target revision serves a model or one version of it, also as a base model. */
export const endpointsServing = (state: Pick<State, 'resources'>, model: string, version?: number) =>
  allEndpoints(state).filter((row) => needsModel(currentRevisions(row), model, version))

/** Returns the endpoints that need a model, or one version of it, only to roll back. */
export const endpointsRecalling = (
  state: Pick<State, 'resources'>,
  model: string,
  version?: number,
): EndpointRow[] =>
  allEndpoints(state).filter(
    (row) =>
      needsModel(row.status.revisions, model, version) && !needsModel(currentRevisions(row), model, version),
  )

const needsModel = (revisions: readonly Revision[], model: string, version?: number) =>
  revisions
    .flatMap(modelsOf)
    .some((ref) => (version === undefined ? ref.startsWith(`${model}@`) : ref === `${model}@${version}`))

export interface Replica {
  readonly workload: WorkloadRow
  readonly task: TaskRow
  readonly revision: number
  readonly state: Endpoint['replicas'][number]['state']
}

/** Returns the replicas of an endpoint, oldest first, including those that have ended. */
export function replicasOf({ workloads, tasks }: Rows, id: string): Replica[] {
  return workloadRefs
    .find(workloads, `endpoint:${id}`)
    .flatMap((workload) => {
      const task = tasks.get(workload.tasks[0] ?? '')
      const revision = workload.replica?.revision ?? 0
      return task ? [{ workload, task, revision, state: replicaState(workload, task) }] : []
    })
    .sort((a, b) => Date.parse(a.workload.created_at) - Date.parse(b.workload.created_at))
}

function replicaState({ stop_requested }: WorkloadRow, task: TaskRow): Replica['state'] {
  // A server that exits by itself has failed, even with code 0.
  if (isFinal(task.state)) return stop_requested || task.state === 'Stopped' ? 'stopped' : 'failed'
  if (stop_requested || task.evict) return 'draining'
  if (task.suspension?.phase === 'resuming') return 'starting'
  if (task.suspension) return task.suspension.wanted ? 'pending' : 'suspended'
  if (task.state === 'Accepted' || task.state === 'Queued') return 'pending'
  return task.server?.ready ? 'ready' : 'starting'
}

/** Whether a replica counts toward the endpoint's size. An evicted one does, because it is queued again. */
export const isLive = (one: Replica): boolean => isActive(one) && (!one.task.suspension || isWoken(one))

/** Whether a replica is suspended or about to be, and a request can wake it. */
export const isAsleep = (one: Replica): boolean =>
  isActive(one) && !!one.task.suspension && !isAbandoned(one.task) && !isWoken(one)

const isActive = ({ workload }: Replica) => !isFinal(workload.state) && !workload.stop_requested
const isWoken = ({ task }: Replica) => !!task.suspension?.wanted && !isAbandoned(task)

export const scaledDown: StoredReason = { code: 'scaled_down', text: message('replica.scaled_down') }

/** A replica's log can contain other users' requests, so being allowed to call the endpoint is not enough to see it. */
export const replicaSharing = ({ shares }: Sharing): Sharing => ({
  visibility: 'private',
  shares: shares.filter(({ level }) => level === 'write' || level === 'admin'),
})

/** Whether the last update has failed, so that the stable revision gets all requests. */
export const updateFailed = (row: EndpointRow): boolean =>
  row.status.stable !== null &&
  row.status.stable !== row.status.target &&
  !!revisionOf(row, row.status.target)?.failure

/** Returns the percentage of requests that a revision is meant to get. */
export function trafficOf(row: EndpointRow, revision: number): number {
  const { target, stable } = row.status
  const percent = stable === null || stable === target ? 100 : updateFailed(row) ? 0 : row.spec.canary_percent
  return revision === target ? percent : revision === stable ? 100 - percent : 0
}

/** Returns the revision that the endpoint is moving to: the last one deployed, unless that has failed. */
export const mainRevision = (row: EndpointRow): number =>
  (updateFailed(row) ? row.status.stable : null) ?? row.status.target

/** Returns the model version that the endpoint's alias points to, if that is not deployed yet. */
export function movedModel(state: State, row: EndpointRow): Revision['model'] | undefined {
  const { model } = row.spec
  const found = model && readableVersion(state, row.owner, model) && resolveModel(state, model)
  if (!found || found.version === revisionOf(row, row.status.target)?.model?.version) return undefined
  return { id: found.id, version: found.version, file: found.file }
}

/** Returns the revision that the endpoint depends on to answer. */
export const servingRevision = (row: EndpointRow): Revision | undefined =>
  revisionOf(row, row.status.stable ?? row.status.target)

/** Returns the revisions that can get requests: two during an update or a canary split. */
export const revisionsInUse = (row: EndpointRow): Revision[] =>
  row.status.revisions.filter(
    ({ revision }) => revision === row.status.stable || revision === mainRevision(row),
  )

/** Returns the tokens that a request can use whichever revision answers it, if that is known. */
export function contextOf(row: EndpointRow): number | undefined {
  const known = revisionsInUse(row).flatMap(({ context, template }) => context ?? template.context ?? [])
  return known.length ? Math.min(...known) : undefined
}

/** A ready replica, as the gateway connects to it. */
export interface Backend {
  readonly task: string
  readonly attempt: number
  readonly node: string
  readonly port: number
  readonly revision: number
}

/**
 * Returns the ready replicas in groups, each with its relative share of the requests. No group is empty, and there are
 * two only during a canary split. A replica that is no longer listed must get no new requests.
 */
export function routingOf(state: Rows, row: EndpointRow): { weight: number; backends: Backend[] }[] {
  const ready = replicasOf(state, row.id).flatMap(({ task, revision, state: is }) =>
    is === 'ready' && task.node && task.server
      ? [{ task: task.id, attempt: task.attempt, node: task.node, port: task.server.port, revision }]
      : [],
  )
  const { target } = row.status
  const percent = trafficOf(row, target)
  const groups = [
    { weight: percent, backends: ready.filter(({ revision }) => revision === target) },
    { weight: 100 - percent, backends: ready.filter(({ revision }) => revision !== target) },
  ]
  if (groups.every(({ weight, backends }) => weight && backends.length)) return groups
  return ready.length ? [{ weight: 100, backends: ready }] : []
}

/** Returns when a revision may be started again after a failure, in ms. The first retry is immediate. */
export const retryAt = ({ at, count }: Failure): number =>
  Date.parse(at) + (count < 2 ? 0 : retryDelay(count - 2, { first: 5000, longest: 300_000 }))

/**
 * Returns the failure that keeps an endpoint from starting, if there is one. Before its `retryAt`, and when a newer one
 * appears, waiting requests are refused.
 */
export function startFailureOf(row: EndpointRow): Failure | undefined {
  const failure = servingRevision(row)?.failure
  return failure?.at_start && !failure.recovered ? failure : undefined
}

/** Returns why an endpoint has no ready replica. */
export function whyUnavailable(state: Rows, row: EndpointRow): StoredReason {
  if (row.spec.stopped) return { code: 'stopped', text: message('endpoint.is_stopped') }
  const live = replicasOf(state, row.id).filter(isLive)
  const waiting = live.find((one) => one.state === 'starting') ?? live[0]
  const failure = servingRevision(row)?.failure
  if (!waiting && failure && !failure.recovered) return failure.reason
  return waiting?.task.reason ?? { code: 'starting', text: message('endpoint.is_starting') }
}

/** Returns true if no replica can start until a host path is repaired, and their pending reasons say so. */
export function lacksFiles(state: State, row: EndpointRow): boolean {
  const live = replicasOf(state, row.id).filter(isLive)
  const isStuck = ({ state: phase, task: { reason }, workload }: Replica) =>
    phase === 'pending' && !!reason && reason.code !== 'checking_paths' && lacksHostPath(state, workload)
  return live.length > 0 && live.every(isStuck)
}

/** Returns the model and the base model that a revision mounts, as `OWNER/NAME@VERSION`. */
export const modelsOf = ({ model, template }: Pick<Revision, 'model' | 'template'>): string[] => [
  ...(model ? [`${model.id}@${model.version}`] : []),
  ...(template.base ? [template.base.ref] : []),
]
