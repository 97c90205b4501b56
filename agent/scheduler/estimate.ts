import type { Explanation, StoredReason } from '../../contract/index.ts'
import type { State } from '../state/state.ts'
import type { Take } from './capacity-view.ts'
import type { ClusterIndex } from './cluster-index.ts'
import { endOf, type Gang } from './gang.ts'
import { boundsFor, within } from './holds.ts'
import type { Hold } from './hold.ts'
import type { Entry } from './lanes.ts'
import { Leaving } from './leaving.ts'
import { hasRoom, placeGang } from './place.ts'
import type { Plan } from './pass.ts'
import { Calendar } from './reservations.ts'
import type { Surroundings } from './surroundings.ts'

interface EstimateInput {
  readonly state: State
  readonly plan: Plan
  readonly surroundings: Surroundings
  readonly entry: Entry
  readonly before: readonly Entry[]
  readonly rules: readonly StoredReason[]
}

/** The simulation covers only capacity, so these reasons get no estimate. */
const ofQuotas = new Set(['over_quota', 'quota_kept', 'budget_used', 'storage_quota_exceeded'])
/** A workload with more than this many ahead of it gets no estimate. */
const mostBefore = 500
const mostTries = 3_000
/** The maximum number of exact per-node reservation checks. */
const maxChecks = 16

/**
 * Estimates when a workload starts, from its hold or by simulating the queue ahead of it. Returns null if something
 * ahead has no time limit, or a quota blocks it.
 */
export function* estimate(
  index: ClusterIndex,
  { state, plan, surroundings, entry, before, rules }: EstimateInput,
): Generator<void, Explanation['expected_start'], void> {
  const { id } = entry.workload
  const hold = plan.holds.find(({ owner, kind }) => owner.id === id && kind === 'ahead')
  if (hold) return hold.certain ? { at: new Date(hold.at).toISOString(), confidence: 'high' } : null
  if (before.length > mostBefore || rules.some(({ code }) => ofQuotas.has(code))) return null
  const calendar = new Calendar(state, index.view, index.calendar, surroundings.now)
  const at = yield* playOut(
    index,
    surroundings,
    { calendar, holds: plan.holds, leaving: new Leaving(state) },
    [...before, entry],
  )
  return at === null ? null : { at: new Date(at).toISOString(), confidence: 'low' }
}

interface Ending {
  readonly at: number
  readonly certain: boolean
  readonly free: () => void
}

/** The restrictions on free capacity. */
interface Obstacles {
  readonly calendar: Calendar
  readonly holds: readonly Hold[]
  readonly leaving: Leaving
}

/** Simulates the queue and returns the start time of the last entry, or null. The view is restored afterwards. */
function* playOut(
  index: ClusterIndex,
  surroundings: Surroundings,
  { calendar, holds, leaving }: Obstacles,
  waiting: readonly Entry[],
): Generator<void, number | null, void> {
  const { view, releases } = index
  const { now } = surroundings
  const context = { ...surroundings, view }
  const mark = view.mark()
  const ended = new Set<string>()
  const undo: (() => void)[] = []
  const last = waiting.at(-1)?.gangs[0]
  let gangs = waiting.flatMap(({ gangs: all }) => all.slice(0, 1))
  const endings: Ending[] = [...releases.from(now)].map(({ task, at, certain }) => ({
    at,
    certain,
    free: () => {
      view.pretend(task, 1)
      ended.add(task.id)
      undo.push(() => view.pretend(task, -1))
    },
  }))
  for (const at of last ? calendar.endsAgainst(last.workload) : [])
    insert(endings, { at, certain: true, free: () => undefined })
  let checks = 0
  const place = (gang: Gang, at: number) => {
    const away = calendar.awayFrom(gang.workload, at)
    const ahead = holds.filter((hold) => hold.kind === 'ahead' && hold.at > at)
    const beside = boundsFor(ahead, gang.workload, endOf(gang.workload, at), leaving)
    const takes = placeGang(context, gang, within(beside, away))
    if (takes || !away.size || gang !== last || checks++ >= maxChecks) return takes
    return placeGang(context, gang, within(beside, calendar.boundsAt(gang.workload, at, ended)))
  }
  const put = (gang: Gang, takes: readonly Take[], at: number) => {
    for (const take of takes) undo.push(() => view.giveBack(take))
    const end = endOf(gang.workload, at)
    const free = () => {
      for (const take of takes) view.giveBack(take)
      undo.push(() => takes.forEach((take) => view.takeAgain(take)))
    }
    insert(endings, { at: end, certain: end !== Infinity, free })
  }
  let tries = 0
  let found: number | null = null
  for (let at = now; found === null && tries < mostTries;) {
    const failed = new Set<string>()
    const left: Gang[] = []
    for (const gang of gangs) {
      const takes =
        !failed.has(gang === last ? '' : gang.family) && ++tries && hasRoom(view, gang)
          ? place(gang, at)
          : undefined
      if (takes) put(gang, takes, at)
      else {
        failed.add(gang.family)
        left.push(gang)
      }
      if (takes && gang === last) found = at
    }
    gangs = left
    yield
    const next = endings.shift()
    if (!next?.certain) break
    at = Math.max(at, next.at)
    next.free()
    while (endings[0] && endings[0].at <= at) endings.shift()?.free()
  }
  for (const back of undo.reverse()) back()
  view.rewind(mark)
  return found
}

function insert(endings: Ending[], ending: Ending): void {
  const at = endings.findIndex((other) => other.at > ending.at)
  endings.splice(at < 0 ? endings.length : at, 0, ending)
}
