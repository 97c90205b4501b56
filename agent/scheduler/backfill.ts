import { unlimitedMs } from '../state/scheduling/reserved.ts'
import type { TaskRow } from '../state/state.ts'
import type { CapacityView, Take } from './capacity-view.ts'
import type { ClusterIndex } from './cluster-index.ts'
import { type Gang, leastGpus } from './gang.ts'
import { within } from './holds.ts'
import type { Hold } from './hold.ts'
import { runsLong } from './overdue.ts'
import { type Bounds, type PlaceContext, placeGang } from './place.ts'
import type { Calendar } from './reservations.ts'
import { CapacityWatch } from './capacity-watch.ts'
import type { Bound, NodeCapacity } from './node-capacity.ts'

/** Everything besides running tasks that limits where a gang can be placed. */
export interface BackfillSlot {
  /** Whether the gang goes first because it is overdue. */
  readonly overdue?: boolean
  /** The limits from other workloads' holds. */
  readonly bounds: Bounds
  readonly calendar: Calendar
  /** This pass's placements, which are not in the state yet. */
  readonly placed: readonly Placed[]
}

export interface Placed {
  readonly takes: readonly Take[]
  /** The latest end in ms, or Infinity without a time limit. */
  readonly end: number
}

/** The number of endings that are simulated or reverted per step. */
const endingsAtOnce = 32
const hourMs = 3600_000

/**
 * Returns a hold for the earliest time at which the gang fits, assuming that everything ends at its time limit and
 * nothing else starts. Returns undefined if it never fits.
 */
export function* holdFor(
  context: PlaceContext,
  index: ClusterIndex,
  gang: Gang,
  slot: BackfillSlot,
  now: number,
): Generator<void, Hold | undefined, void> {
  const { view } = index
  const mark = view.mark()
  const ended: Ending[] = []
  const found = yield* firstFit(context, index, gang, slot, now, ended)
  yield
  const hold = found && holdOf(gang, found)
  for (const take of found?.takes.toReversed() ?? []) view.giveBack(take)
  for (const [at, { task, take }] of ended.toReversed().entries()) {
    if (task) view.pretend(task, -1)
    if (take) view.takeAgain(take)
    if (at % endingsAtOnce === 0) yield
  }
  view.rewind(mark)
  return hold
}

interface When {
  readonly at: number
  readonly certain: boolean
}
/** The end of a task, of a tentative placement or, if neither is set, of a reservation. */
interface Ending extends When {
  readonly task?: TaskRow
  readonly take?: Take
}
interface Found extends When {
  readonly takes: readonly Take[]
}

/** The maximum number of exact per-node reservation checks, which are slow. */
const maxChecks = 16

/** Defers the endings on a node until they free enough GPUs for one task of the gang. */
class Aside {
  readonly #view: CapacityView
  readonly #least: number
  readonly #byNode = new Map<NodeCapacity, { gpus: number; endings: Ending[] }>()

  constructor(view: CapacityView, gang: Gang) {
    this.#view = view
    this.#least = leastGpus(gang)
  }

  /** Adds an ending. Returns the node's deferred endings once they free enough GPUs. */
  add(ending: Ending): { nodeCap: NodeCapacity; endings: readonly Ending[] } | undefined {
    const { task, take } = ending
    const nodeCap = take?.nodeCap ?? this.#view.nodeCap(task?.node ?? '')
    if (!nodeCap) return undefined
    let known = this.#byNode.get(nodeCap)
    if (!known) this.#byNode.set(nodeCap, (known = { gpus: nodeCap.gpu, endings: [] }))
    known.gpus += (take ?? task)?.gpus.length ?? 0
    known.endings.push(ending)
    return known.gpus < this.#least ? undefined : { nodeCap, endings: known.endings.splice(0) }
  }
}

/** Simulates the end of one task after another until the gang fits. */
function* firstFit(
  context: PlaceContext,
  { view, releases, lanes, live }: ClusterIndex,
  gang: Gang,
  { bounds, calendar, placed, overdue }: BackfillSlot,
  now: number,
  ended: Ending[],
): Generator<void, Found | undefined, void> {
  const { workload } = gang
  const capacity = new CapacityWatch(view, gang, bounds)
  let checks = 0
  const attempt = (at: number): Take[] | undefined => {
    if (!capacity.hasRoom()) return undefined
    const away = calendar.awayFrom(workload, at)
    const takes = placeGang(context, gang, within(bounds, away))
    if (takes || !away.size || checks++ >= maxChecks) return takes
    const gone = new Set(ended.flatMap(({ task }) => task?.id ?? []))
    return placeGang(context, gang, within(bounds, calendar.boundsAt(workload, at, gone)))
  }
  let last: Ending | undefined
  // Estimates only choose the nodes. They do not extend the time that backfill may use.
  let from = now
  const found = (takes: Take[]): Found => {
    const unknown = new Set(ended.filter(({ certain }) => !certain).map(nodeOf))
    return { takes, at: from, certain: !takes.some(({ nodeCap }) => unknown.has(nodeCap.node)) }
  }
  const others = [
    ...calendar.endsAgainst(workload).map((at) => ({ at, certain: true })),
    ...placed.flatMap(endingsOf),
  ]
  const waited = now - (lanes.entry(workload.id)?.waitingSince ?? now)
  const aside = new Aside(view, gang)
  let scanned = 0
  // A user decides when their own tasks end, and could keep a node idle with one.
  const isOwn = (task: TaskRow) => live.get(task.workload)?.workload.owner === workload.owner
  const running = overdue
    ? releases.from(now).filter((one) => !runsLong(one, now) && !isOwn(one.task))
    : releases.from(now)
  for (const ending of withEstimates(endings(running, others), now, waited)) {
    // Apply all simultaneous endings before trying a placement.
    if (last && ending.at > last.at) {
      const takes = attempt(last.at)
      if (takes) return found(takes)
    }
    const due = aside.add(ending)
    if (due) {
      for (const { task, take } of due.endings) {
        if (task) view.pretend(task, 1)
        if (take) view.giveBack(take)
      }
      ended.push(...due.endings)
      capacity.changed(due.nodeCap)
    }
    last = ending
    from = Math.max(from, ending.certain ? ending.at : now + unlimitedMs)
    if (scanned++ % endingsAtOnce === 0) yield
  }
  const takes = last && attempt(last.at)
  return takes && found(takes)
}

const endingsOf = ({ takes, end }: Placed): Ending[] =>
  takes.map((take) => ({ take, at: end, certain: end !== Infinity }))

const nodeOf = ({ task, take }: Ending) => take?.nodeCap.node ?? task?.node

/**
 * Orders the tasks without a time limit, after all that ends within a day. Each is expected to run as long again as it
 * has run, so a hold moves away from a task that never ends. The estimates add up on each node, because many tasks take
 * longer to drain than few. Their number counts more as the gang waits, so the hold settles on a partly drained node.
 */
function* withEstimates(all: Iterable<Ending>, now: number, waited: number): Generator<Ending> {
  const late: Ending[] = []
  const unlimited: { ending: Ending; age: number }[] = []
  for (const ending of all) {
    const started = ending.task?.started_at
    if (!ending.certain) unlimited.push({ ending, age: started ? Math.max(0, now - Date.parse(started)) : 0 })
    else if (ending.at <= now + unlimitedMs) yield ending
    else late.push(ending)
  }
  // Grows more slowly than the age of a task, which therefore wins in the end.
  const perTask = Math.sqrt(Math.max(waited, hourMs) * hourMs)
  const drained = new Map<string, number>()
  for (const { ending, age } of unlimited.sort((a, b) => a.age - b.age)) {
    const key = `${nodeOf(ending)} ${(ending.take ?? ending.task)?.gpus.length ? 'gpu' : 'cpu'}`
    const at = (drained.get(key) ?? now + unlimitedMs) + age + perTask
    drained.set(key, at)
    late.push({ ...ending, at })
  }
  yield* late.sort((a, b) => a.at - b.at)
}

/** Merges the endings of running tasks with the others, in time order. */
function* endings(running: Iterable<Ending>, others: readonly Ending[]): Generator<Ending> {
  const sorted = others.toSorted((a, b) => a.at - b.at)
  let next = 0
  for (const release of running) {
    for (let other = sorted[next]; other && other.at < release.at; other = sorted[++next]) yield other
    yield release
  }
  yield* sorted.slice(next)
}

/** Creates the hold. The view must still show the simulated placement, so that its free capacity is the spare part. */
function holdOf(gang: Gang, { takes, at, certain }: Found): Hold {
  const owner = gang.workload
  return {
    owner,
    kind: 'ahead',
    at,
    certain,
    isFor: (workload) => workload.id === owner.id,
    remaining: remainingOf(takes),
  }
}

export function remainingOf(takes: readonly Take[]): Map<number, Bound> {
  const remaining = new Map<number, Bound>()
  for (const { nodeCap, gpus } of takes) {
    const without = new Set([...(remaining.get(nodeCap.index)?.without ?? []), ...gpus])
    remaining.set(nodeCap.index, { ...restOf(nodeCap), without })
  }
  return remaining
}

const restOf = ({ cpu, memory, disk, gpu }: NodeCapacity) => ({ cpu, memory, disk, gpu })
