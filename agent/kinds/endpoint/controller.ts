import { ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Controller, Reconciled } from '../../controllers/controller.ts'
import { tried } from '../../state/apply.ts'
import type { Command } from '../../state/commands.ts'
import {
  allEndpoints,
  endpointOf,
  type EndpointRow,
  isAsleep,
  isLive,
  mainRevision,
  movedModel,
  type Replica,
  replicasOf,
  retryAt,
  revisionOf,
  revisionsInUse,
  scaledDown,
  trafficOf,
} from '../../state/resources/endpoints.ts'
import type { State } from '../../state/state.ts'
import { canSuspend } from '../../state/tasks/suspended.ts'

/** The leader's knowledge of an endpoint's requests on all gateways. Times are wall-clock ms. */
export interface Load {
  /** The number of replicas that the current requests need. */
  readonly needed: number
  /** When a request last arrived. */
  readonly requestedAt: number
  /** Returns when at least this many replicas were last needed. */
  neededAt(replicas: number): number
}

export interface Loads {
  of(endpoint: string): Load
  /** Calls the listener when an endpoint may have to scale up. Returns a function that unsubscribes. */
  onChange(listener: (endpoint: string) => void): () => void
}

/** This many ended replicas are retained, for their logs. So are the last failed one and the last that had a node. */
const endedRetained = 5

/** Scales endpoints, rolls out their revisions, and replaces failed replicas. The IDs are endpoint IDs. */
export const endpointController = (loads: Loads, follow: (id: string) => Promise<void>): Controller => ({
  name: 'endpoint',
  subscribe: (enqueue) => loads.onChange(enqueue),
  all: (state) =>
    new Set([
      ...allEndpoints(state).map(({ id }) => id),
      ...[...state.workloads.values()].flatMap(({ replica }) => replica?.endpoint ?? []),
    ]),
  affected({ changed }, state) {
    const resources = [...(changed.get('resources') ?? [])]
    const workloads = [
      ...(changed.get('workloads') ?? []),
      ...[...(changed.get('tasks') ?? [])].flatMap((id) => state.tasks.get(id)?.workload ?? []),
    ]
    const following = resources.some((key) => key.startsWith('model:'))
      ? allEndpoints(state).filter((row) => movedModel(state, row))
      : []
    return new Set([
      ...resources.flatMap((key) => /^endpoint:(.*)/.exec(key)?.[1] ?? []),
      ...workloads.flatMap((id) => state.workloads.get(id)?.replica?.endpoint ?? []),
      ...following.map(({ id }) => id),
    ])
  },
  reconcile(state, id, now) {
    const row = endpointOf(state, id)
    const replicas = replicasOf(state, id)
    if (!row) return { commands: replicas.filter(hasEnded).map(deletion) }
    // The replicas are decided in the next round, which the change of the status triggers.
    const update = statusUpdate(state, row, replicas)
    const isInspected = update?.type === 'endpoint.follow' && needsInspection(row)
    if (update && !isInspected) return { commands: [update] }
    const load = loads.of(id)
    const live = replicas.filter(isLive)
    const { size, runAt: shrinkAt } = sizeOf(row, live, load, now)
    const { missing, surplus } = differenceOf(row, live, size)
    const starts = missing.map((revision) => start(state, row, revision, load, now))
    const commands: Command[] = [
      ...(size === row.status.size ? [] : [{ type: 'endpoint.scale', id, size } as const]),
      ...starts.flatMap((one) => one.commands ?? []).slice(0, 1),
      ...surplus.map((one) =>
        size === 0 && isReady(one) && mayServeAgain(row, one) && canSuspend(state, one.task)
          ? ({ type: 'task.suspend', task: one.task.id } as const)
          : stop(one),
      ),
      ...replicas.filter((one) => isAsleep(one) && !mayServeAgain(row, one)).map(stop),
      ...expired(replicas).map(deletion),
    ]
    const runAt = Math.min(shrinkAt, ...starts.map((one) => one.runAt ?? Infinity))
    return { commands, ...(runAt < Infinity && { runAt }), ...(isInspected && { effect: () => follow(id) }) }
  },
})

const needsInspection = (row: EndpointRow) => !!revisionOf(row, row.status.target)?.template.fingerprint

const hasEnded = ({ state }: Replica) => state === 'failed' || state === 'stopped'
const isReady = ({ state }: Replica) => state === 'ready'
const mayServeAgain = (row: EndpointRow, replica: Replica) =>
  !row.spec.stopped && revisionsInUse(row).some(({ revision }) => revision === replica.revision)
const stop = ({ workload: { id } }: Replica): Command => ({ type: 'workload.stop', id, reason: scaledDown })
const deletion = ({ workload: { id } }: Replica): Command => ({ type: 'workload.delete', id })

function expired(replicas: readonly Replica[]): Replica[] {
  const lastFailed = replicas.findLast(({ state }) => state === 'failed')
  const lastPlaced = replicas.findLast(({ task }) => task.node)
  return replicas
    .filter((one) => hasEnded(one) && one !== lastFailed)
    .slice(0, -endedRetained)
    .filter((one) => one !== lastPlaced)
}

/** Returns the command that records a failure, a recovery, a completed rollout or a moved alias. */
function statusUpdate(state: State, row: EndpointRow, replicas: readonly Replica[]): Command | undefined {
  const { id, status } = row
  const failed = replicas.find((one) => one.state === 'failed' && !one.workload.replica?.counted)
  if (failed) {
    const reason = failed.task.reason ?? { code: 'exited', text: message('endpoint.exited') }
    return { type: 'endpoint.failed', id, revision: failed.revision, reason, replica: failed.workload.id }
  }
  const ready = replicas.filter(isReady)
  const isRolledOut = ready.length > 0 && ready.every(({ revision }) => revision === status.target)
  if (status.stable !== status.target && trafficOf(row, status.target) === 100 && isRolledOut)
    return { type: 'endpoint.ready', id, revision: status.target }
  const { revision = 0, failure } = revisionOf(row, status.stable) ?? {}
  if (
    failure &&
    !failure.recovered &&
    ready.some((one) => one.revision === revision && one.workload.created_at >= failure.at)
  )
    return { type: 'endpoint.ready', id, revision }
  return movedModel(state, row) ? { type: 'endpoint.follow', id } : undefined
}

/** Grows at once to what the requests need. Shrinks by one replica when that was not needed for `idle_seconds`. */
function sizeOf(row: EndpointRow, live: readonly Replica[], load: Load, now: number) {
  const { spec, status } = row
  if (spec.stopped) return { size: 0, runAt: Infinity }
  const target = revisionOf(row, status.target)
  const isUnproven =
    status.stable !== status.target && trafficOf(row, status.target) === 100 && !target?.failure
  const least = Math.min(Math.max(spec.min_replicas, load.needed, isUnproven ? 1 : 0), spec.max_replicas)
  const size = Math.min(status.size, spec.max_replicas)
  // Nothing reports that the load has ended, so a size above the minimum is checked again.
  if (size <= least)
    return { size: least, runAt: least > spec.min_replicas ? now + spec.idle_seconds * 1000 : Infinity }
  // A replica that has just loaded its model gets a full idle period.
  const loadedAt = live.map(({ state, task }) =>
    state === 'starting' ? now : Date.parse(task.server?.since ?? '') || 0,
  )
  const activeAt = Math.max(load.neededAt(size), Date.parse(target?.created_at ?? '') || 0, ...loadedAt)
  const runAt = activeAt + spec.idle_seconds * 1000
  return { size: now < runAt ? size : size - 1, runAt }
}

/** Returns the revisions that lack a replica, and the replicas to stop. A rollout adds one replica at a time. */
function differenceOf(row: EndpointRow, live: readonly Replica[], size: number) {
  const { stable } = row.status
  const main = mainRevision(row)
  const percent = trafficOf(row, main)
  const byUse = live.toSorted((a, b) => usefulness(b) - usefulness(a))
  const { own = [], others = [] } = Object.groupBy(byUse, ({ revision }) =>
    revision === main ? 'own' : 'others',
  )
  const ready = own.filter(isReady).length
  if (percent < 100 && stable !== null) {
    const wanted = Math.ceil((size * percent) / 100)
    const wantedStable = Math.max(Math.min(size, 1), size - ready)
    const old = others.filter(({ revision }) => revision === stable)
    // The replicas of an earlier canary serve until the stable revision does.
    const earlier = size === 0 || old.some(isReady) ? others.filter((one) => !old.includes(one)) : []
    return {
      missing: [...(old.length < wantedStable ? [stable] : []), ...(own.length < wanted ? [main] : [])],
      surplus: [...own.slice(wanted), ...old.slice(wantedStable), ...earlier],
    }
  }
  const bridging = others.filter(isReady).slice(0, Math.max(0, size - ready))
  const wanted = Math.min(size, size - bridging.length + 1)
  return {
    missing: own.length < wanted ? [main] : [],
    surplus: [...own.slice(size), ...others.filter((one) => !bridging.includes(one))],
  }
}

const usefulness = ({ state }: Replica): number => ['pending', 'starting', 'ready'].indexOf(state)

/** Wakes or adds a replica, after the back-off. A revision that has never worked is tried again only for a new request. */
function start(state: State, row: EndpointRow, revision: number, load: Load, now: number): Reconciled {
  const { failure, served } = revisionOf(row, revision) ?? {}
  if (failure && !served && load.requestedAt <= Date.parse(failure.at)) return {}
  if (failure && now < retryAt(failure)) return { runAt: retryAt(failure) }
  const command = { type: 'endpoint.add_replica', id: row.id, revision, created: row.status.created } as const
  try {
    tried(state, command, now)
    const { task } =
      replicasOf(state, row.id).findLast((one) => isAsleep(one) && one.revision === revision) ?? {}
    return { commands: [task ? { type: 'task.wake', task: task.id, attempt: task.attempt } : command] }
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    const text = message('endpoint.not_created', { cause: error.errors?.[0]?.message ?? error.message })
    return {
      commands: [{ type: 'endpoint.failed', id: row.id, revision, reason: { code: error.code, text } }],
    }
  }
}
