import type { State, TaskRow } from '../state/state.ts'
import type { Take } from './capacity-view.ts'
import { ClusterIndex } from './cluster-index.ts'
import { FairShareQueue } from './fair-share-queue.ts'
import { chargesFor, shareTable } from './fair-share.ts'
import type { Gang } from './gang.ts'
import { QuotaCheck } from './limits.ts'
import { type Bounds, type PlaceContext, placeGang } from './place.ts'
import { Calendar } from './reservations.ts'
import type { Surroundings } from './surroundings.ts'

/** The maximum number of gangs that are examined per pool, and per user in it. */
const maxGangs = 64
const maxGangsPerUser = 16

/**
 * Returns, by node, the pending tasks that are likely to replace the running ones, in queue order. Tasks that a quota
 * blocks are left out. It yields between steps.
 */
export function* forecastSteps(
  state: State,
  surroundings: Surroundings,
): Generator<void, Map<string, TaskRow[]>, void> {
  const { now } = surroundings
  // A workload that waits for its packages can fetch its other inputs meanwhile.
  const building = state.workloads.filter(({ awaits }) => !!awaits).map((row) => ({ ...row, awaits: null }))
  const index = yield* ClusterIndex.build({ ...state, workloads: state.workloads.merge(building) })
  index.view.refresh(surroundings)
  const context = { ...surroundings, view: index.view }
  const calendar = new Calendar(state, index.view, index.calendar, now)
  const quotas = new QuotaCheck(state, now)
  const running = [...index.releases.from(now)].map(({ task }) => task)
  const upcoming = new Map<string, TaskRow[]>()
  function* admit(gang: Gang, isFirst: boolean): Generator<void, boolean, void> {
    if (quotas.over(gang, isFirst)) return false
    const takes = yield* placeAfterEnds(context, gang, calendar.awayFrom(gang.workload, now), running)
    if (!takes) return false
    quotas.charge(gang, isFirst)
    for (const [at, { nodeCap }] of takes.entries())
      upcoming.set(nodeCap.node, (upcoming.get(nodeCap.node) ?? []).concat(gang.tasks[at] ?? []))
    return true
  }
  for (const pool of ['gpu', 'cpu'] as const)
    yield* inOrder(
      state,
      new FairShareQueue(index.lanes.of(pool), shareTable(state, index.lanes, now), now),
      admit,
    )
  return upcoming
}

/** Offers the first gangs of a queue to `admit`. A refusal ends the gang's lane, whose members have the same requests. */
function* inOrder(
  state: State,
  turns: FairShareQueue,
  admit: (gang: Gang, isFirst: boolean) => Generator<void, boolean, void>,
): Generator<void, void, void> {
  const examined = new Map<string, number>()
  let left = maxGangs
  for (let turn = turns.next(); turn && left > 0; turn = turns.next()) {
    const { gangs, running, workload } = turn.head
    let isRefused = false
    for (const [at, gang] of gangs.entries()) {
      if (running + at >= (workload.array_limit ?? Infinity)) break
      const count = examined.get(workload.owner) ?? 0
      examined.set(workload.owner, count + 1)
      isRefused = count >= maxGangsPerUser || left-- <= 0 || !(yield* admit(gang, running + at === 0))
      if (isRefused) break
      for (const charge of chargesFor(state, gang)) turns.charge(charge)
    }
    if (isRefused) turns.end(turn)
    else turns.skip(turn)
    yield
  }
}

/** Ends `running` tasks in order until the gang fits. Only those on the gang's nodes stay ended, and leave the list. */
function* placeAfterEnds(
  context: PlaceContext,
  gang: Gang,
  bounds: Bounds,
  running: TaskRow[],
): Generator<void, Take[] | undefined, void> {
  let takes = placeGang(context, gang, bounds)
  let ended = 0
  for (let task = running[0]; !takes && task; task = running[++ended]) {
    context.view.pretend(task, 1)
    takes = placeGang(context, gang, bounds)
    yield
  }
  const nodes = new Set<string | null>(takes?.map(({ nodeCap }) => nodeCap.node))
  const unrelated = running.slice(0, ended).filter(({ node }) => !nodes.has(node))
  for (const task of unrelated) context.view.pretend(task, -1)
  running.splice(0, ended, ...unrelated)
  return takes
}
