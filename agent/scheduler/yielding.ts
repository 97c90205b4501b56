import { isFinal } from '../../contract/index.ts'
import type { CommandOf } from '../state/commands.ts'
import {
  allEndpoints,
  endpointOf,
  type EndpointRow,
  mainRevision,
  type Replica,
  replicasOf,
  trafficOf,
} from '../state/resources/endpoints.ts'
import { storedInputsOf } from '../state/scheduling/prefetch.ts'
import { waits } from '../state/tasks/gangs.ts'
import { priorityOf } from '../state/scheduling/nominations.ts'
import type { State, WorkloadRow } from '../state/state.ts'
import { workloadOf } from '../state/workloads/queries.ts'
import { ClusterIndex } from './cluster-index.ts'
import type { Plan } from './pass.ts'
import { planSteps } from './plan.ts'
import type { Surroundings } from './surroundings.ts'
import { pendingPart } from '../state/tasks/suspended.ts'
import { suspendedTasks, withoutReservations } from './fallbacks.ts'

/** Returns when an endpoint last needed at least this many replicas, in wall-clock ms. */
export type NeededAt = (endpoint: string, replicas: number) => number
type Yield = CommandOf<'endpoints.yield'>

/** Replicas that may be drained for pending work. */
interface Offer {
  readonly endpoint: EndpointRow
  readonly replicas: readonly WorkloadRow[]
  /** `replaced`: an update of the same endpoint may take its place. */
  readonly kind: 'replaced' | 'idle' | 'busy'
  readonly activeAt: number
}

interface Waiter {
  readonly row: WorkloadRow
  readonly since: number
  readonly level: number
  /** An extra replica of an endpoint that already serves. It gets only idle capacity, or two busy models would thrash. */
  readonly isExtra: boolean
}

/** Work of a lower priority waits this many times longer for a busy replica. */
const lowerPriorityFactor = 6
/** Bounds the work of one search. */
const mostTried = 3
/** An update with inputs of this size gives its node this long to report a prefetch. */
const prefetchWait = { minBytes: 1024 ** 3, ms: 10_000 }

/**
 * Returns the fewest replicas to drain so that one pending workload can start. The planner itself decides, on a state
 * without those replicas, so quotas, reservations, constraints and fair share apply as usual.
 */
export function* findYield(
  state: State,
  surroundings: Surroundings,
  neededAt: NeededAt,
): Generator<void, Yield | undefined, void> {
  const { now } = surroundings
  const offers = allEndpoints(state).flatMap((row) => offersOf(state, row, neededAt, now))
  const pending = offers.length ? waitersOf(state, now) : []
  const mayTake = (waiter: Waiter, offer: Offer) =>
    isDue(state, waiter, offer, now) && !awaitsFiles(state, waiter, offer, surroundings)
  if (!pending.some((waiter) => offers.some((offer) => mayTake(waiter, offer)))) return undefined
  const isLeaving = (row: WorkloadRow) =>
    row.stop_requested || state.tasks.get(row.tasks[0] ?? '')?.evict?.cause === 'idle'
  const draining = [...state.workloads.values()].filter((row) => row.replica && isLeaving(row))
  const drained = without(withoutReservations(state, suspendedTasks(state)), draining)
  const startsAnyway = new Set((yield* placed(drained, surroundings, [])).map(({ workload }) => workload))
  const waiters = pending.filter(({ row }) => !startsAnyway.has(row.id))
  const only = (chosen: readonly Waiter[]) => ignoring(drained, new Set(waiters).difference(new Set(chosen)))
  for (const kinds of [['idle'], ['idle', 'replaced'], ['idle', 'replaced', 'busy']]) {
    const tier = offers.filter(({ kind }) => kinds.includes(kind))
    const due = waiters.filter((waiter) =>
      tier.some((offer) => offer.kind === kinds.at(-1) && mayTake(waiter, offer)),
    )
    if (!due.length) continue
    const order = yield* placed(only(due), surroundings, tier)
    for (const waiter of order
      .flatMap(({ workload }) => due.find(({ row }) => row.id === workload) ?? [])
      .slice(0, mostTried)) {
      const allowed = tier.filter((offer) => mayTake(waiter, offer))
      const found = yield* fewest(only([waiter]), surroundings, waiter.row.id, allowed)
      if (found) return found
    }
  }
  return undefined
}

function offersOf(state: State, endpoint: EndpointRow, neededAt: NeededAt, now: number): Offer[] {
  const { spec, status, id } = endpoint
  const ready = replicasOf(state, id).filter((one) => one.state === 'ready' && !one.workload.spec.cluster)
  const main = mainRevision(endpoint)
  const offers = ready
    .filter(({ revision }) => revision !== main && trafficOf(endpoint, main) === 100)
    .map(({ workload }): Offer => ({ endpoint, replicas: [workload], kind: 'replaced', activeAt: now }))
  // Any replica can be the one above the minimum. They take turns, because a waiter may need a certain node.
  const turn = Math.floor(now / 10_000) % Math.max(1, ready.length)
  const left = [...ready.slice(turn), ...ready.slice(0, turn)]
  for (let count = Math.min(ready.length, status.size); count > spec.min_replicas; count--) {
    // During a canary split, the last replica of each revision stops together with the other's.
    const replicas = left.splice(count === 1 ? 0 : -1)
    const readyAt = Math.max(...replicas.map(readySince))
    const activeAt = Math.max(neededAt(id, count), readyAt)
    const offer = { endpoint, replicas: replicas.map(({ workload }) => workload), activeAt }
    if (now - activeAt >= spec.yield_idle_seconds * 1000) offers.push({ ...offer, kind: 'idle' })
    else if (now - readyAt >= spec.yield_busy_seconds * 1000) offers.push({ ...offer, kind: 'busy' })
  }
  return offers
}

const readySince = ({ task }: Replica): number => Date.parse(task.server?.since ?? '')

/** Returns the pending workloads for which no capacity is being freed yet. */
function waitersOf(state: State, now: number): Waiter[] {
  return [...state.workloads.values()].flatMap((row) => {
    if (isFinal(row.state) || row.stop_requested || Date.parse(row.nominated?.until ?? '') > now) return []
    const tasks = row.tasks.flatMap((id) => state.tasks.get(id) ?? []).map(pendingPart)
    if (row.spec.cluster || row.awaits_jobs || !tasks.some(waits)) return []
    const served = tasks.map(
      ({ started_at, past }) => started_at ?? past?.at(-1)?.finished_at ?? row.created_at,
    )
    const since = Math.max(...served.concat(row.queued_at ?? []).map((time) => Date.parse(time)))
    const endpoint = row.replica && endpointOf(state, row.replica.endpoint)
    const ready = endpoint ? replicasOf(state, endpoint.id).filter((one) => one.state === 'ready') : []
    const enough = Math.max(1, endpoint?.spec.min_replicas ?? 0)
    const isExtra = ready.filter(({ revision }) => revision === row.replica?.revision).length >= enough
    return [{ row, since, level: levelOf(state, row), isExtra }]
  })
}

const levelOf = (state: State, row: WorkloadRow | undefined): number =>
  priorityOf(workloadOf(state, row?.id ?? '')?.priority ?? 'normal')

function isDue(state: State, waiter: Waiter, { endpoint, replicas, kind }: Offer, now: number): boolean {
  const { replica } = waiter.row
  if (replica?.endpoint === endpoint.id)
    return kind === 'replaced' && replica.revision === mainRevision(endpoint)
  if (kind !== 'busy') return kind === 'idle'
  const factor = waiter.level < levelOf(state, replicas[0]) ? lowerPriorityFactor : 1
  return !waiter.isExtra && now - waiter.since >= factor * endpoint.spec.yield_busy_seconds * 1000
}

/** The old replica keeps serving while its node fetches the files of an update, which can take many minutes. */
function awaitsFiles(
  state: State,
  { row, since }: Waiter,
  offer: Offer,
  { prefetched, now }: Surroundings,
): boolean {
  if (offer.kind !== 'replaced') return false
  const node = state.tasks.get(offer.replicas[0]?.tasks[0] ?? '')?.node ?? ''
  const prefetch = prefetched?.(row.tasks[0] ?? '').find((one) => one.node === node)
  if (prefetch) return prefetch.state === 'fetching'
  return (
    now - since < prefetchWait.ms &&
    storedInputsOf(state, row.id).some(
      ({ bytes, holders }) => bytes >= prefetchWait.minBytes && !holders.includes(node),
    )
  )
}

/** Spares every offer that the waiter can do without, the most recently used first. */
function* fewest(
  state: State,
  surroundings: Surroundings,
  waiter: string,
  offers: readonly Offer[],
): Generator<void, Yield | undefined, void> {
  const placesIn = (place: Plan['place']) => place.find(({ workload }) => workload === waiter)?.placements
  let chosen = offers
  let placements = placesIn(yield* placed(state, surroundings, chosen))
  if (!placements) return undefined
  for (const candidate of offers.toSorted((a, b) => b.activeAt - a.activeAt)) {
    const rest = chosen.filter((offer) => offer !== candidate)
    const found = placesIn(yield* placed(state, surroundings, rest))
    if (found) [chosen, placements] = [rest, found]
  }
  const places = placements.flatMap(({ task, node, gpus }) => {
    const resources = state.tasks.get(task)?.resources
    return resources ? [{ node, gpus, resources }] : []
  })
  const replicas = chosen.flatMap((offer) =>
    offer.replicas.map(({ id }) => ({ id, scales_down: offer.kind !== 'replaced' })),
  )
  return replicas.length ? { type: 'endpoints.yield', waiter, places, replicas } : undefined
}

/** Returns what the planner would place if the offered replicas were gone. */
function* placed(
  state: State,
  surroundings: Surroundings,
  offers: readonly Offer[],
): Generator<void, Plan['place'], void> {
  const freed = without(
    state,
    offers.flatMap(({ replicas }) => replicas),
  )
  const index = yield* ClusterIndex.build(freed)
  return (yield* planSteps(index, freed, surroundings, { updateReasons: 'nothing' })).place
}

const without = (state: State, rows: readonly WorkloadRow[]): State => ({
  ...state,
  workloads: state.workloads.deleteAll(rows.map(({ id }) => id)),
  tasks: state.tasks.deleteAll(rows.flatMap(({ tasks }) => tasks)),
})

/** The planner places nothing of a workload that is being stopped. */
const ignoring = (state: State, waiters: Iterable<Waiter>): State => ({
  ...state,
  workloads: state.workloads.merge(
    [...waiters].map(({ row }) => [row.id, { ...row, stop_requested: true }] as [string, WorkloadRow]),
  ),
})
