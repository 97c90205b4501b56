import { priorityClasses, type StoredReason } from '../../contract/index.ts'
import { sharersOf } from '../state/quotas/billing.ts'
import type { Workload } from '../state/workloads/queries.ts'
import type { Gang } from './gang.ts'

/** A workload with pending tasks. */
export interface Entry {
  readonly workload: Workload
  readonly gangs: readonly Gang[]
  /** The number of array tasks that are already running. */
  readonly running: number
  /** The pending reason in the replicated state. */
  readonly storedReason: StoredReason | null
  /** The submission time, in ms. */
  readonly createdAt: number
  /** When the workload was submitted or last served, in ms. Infinity while one of its tasks is starting. */
  readonly waitingSince: number
  /** When it will have waited long enough to go before all priorities, in ms. */
  readonly overdueAt: number
  /** The maximum run time, in ms. */
  readonly span: number
  /** Replicas were drained for it, or it is suspended, so it may fit although older entries with the same requests do not. */
  readonly hasOwnCapacity?: boolean | undefined
}

/** Entries with the same requests and quotas, oldest first. If the first does not fit, neither do the others. */
export interface Lane {
  readonly key: string
  readonly pool: Pool
  readonly level: number
  /** `team:NAME`. For work without a team, this is the user, with their usage across all teams. */
  readonly team: string
  /** `user:NAME`. */
  readonly user: string
  readonly family: string
  readonly members: Entry[]
  /** The stored cause of each member, for quickly finding those whose pending reason is outdated. */
  readonly causes: (string | null)[]
  /** The number of causes that are not shortages. */
  others: number
  /** A lower bound of the members' `span`. It is not raised when a member leaves. */
  shortest: number
}

/** The position of a pass in a lane. */
export interface Turn {
  readonly lane: Lane
  at: number
  head: Entry
}

/**
 * The reason code that marks a workload as next in line. It is stored on the row, so that it survives a change of
 * leader.
 */
export const nextInLine = 'next_in_line'

/** The reasons for insufficient or held capacity or quota. Any task's start or end can turn one into another. */
const shortages: ReadonlySet<string | null> = new Set([
  'no_room',
  'behind',
  'reserved',
  'over_quota',
  'quota_kept',
])

export const shortage = 'shortage'

/** Returns the code of a reason, with all shortages mapped to one code. */
export function causeOf(reason: Pick<StoredReason, 'code'> | null): string | null {
  const code = reason?.code ?? null
  return shortages.has(code) ? shortage : code
}

/** Workloads without GPUs never wait behind workloads with GPUs. */
export type Pool = 'gpu' | 'cpu'

export const priorityOf = ({ priority }: Workload): number => priorityClasses.indexOf(priority)
export const before = (a: Entry, b: Entry): boolean =>
  a.createdAt < b.createdAt || (a.createdAt === b.createdAt && a.workload.id < b.workload.id)

/** All pending entries, grouped into lanes. */
export class Lanes {
  readonly byKey = new Map<string, Lane>()
  readonly #laneOf = new Map<string, { lane: Lane; entry: Entry }>()

  get size(): number {
    return this.#laneOf.size
  }

  of(pool: Pool): Lane[] {
    const found: Lane[] = []
    this.byKey.forEach((lane) => lane.pool === pool && found.push(lane))
    return found
  }

  entry(id: string): Entry | undefined {
    return this.#laneOf.get(id)?.entry
  }

  set(id: string, entry: Entry | undefined): void {
    this.#remove(id)
    const first = entry?.gangs[0]
    if (!entry || !first) return
    const lane = this.#laneFor(entry, first)
    const at = placeOf(lane.members, entry)
    lane.members.splice(at, 0, entry)
    const cause = causeOf(entry.storedReason)
    lane.causes.splice(at, 0, cause)
    if (cause !== shortage) lane.others++
    lane.shortest = Math.min(lane.shortest, entry.span)
    this.#laneOf.set(id, { lane, entry })
  }

  #remove(id: string): void {
    const known = this.#laneOf.get(id)
    if (!known) return
    const { lane, entry } = known
    this.#laneOf.delete(id)
    const place = placeOf(lane.members, entry)
    const at = lane.members[place] === entry ? place : lane.members.indexOf(entry)
    lane.members.splice(at, 1)
    if (lane.causes.splice(at, 1)[0] !== shortage) lane.others--
    if (!lane.members.length) this.byKey.delete(lane.key)
  }

  #laneFor({ workload, storedReason, hasOwnCapacity }: Entry, gang: Gang): Lane {
    const pool: Pool = gang.gpus > 0 ? 'gpu' : 'cpu'
    const [user = '', team = user] = sharersOf(workload)
    // These entries get their own lane, because only the head of a lane can go first.
    const alone = storedReason?.code === nextInLine || hasOwnCapacity ? workload.id : ''
    const key = [pool, workload.priority, team, user, gang.family, alone].join('\n')
    let lane = this.byKey.get(key)
    if (!lane) {
      lane = {
        key,
        pool,
        level: priorityOf(workload),
        team,
        user,
        family: gang.family,
        members: [],
        causes: [],
        others: 0,
        shortest: Infinity,
      }
      this.byKey.set(key, lane)
    }
    return lane
  }
}

/** Returns the entry's position, or its insertion point, among entries sorted by age. */
function placeOf(members: readonly Entry[], entry: Entry): number {
  let low = 0
  let high = members.length
  while (low < high) {
    const middle = (low + high) >> 1
    const other = members[middle]
    if (other && before(other, entry)) low = middle + 1
    else high = middle
  }
  return low
}
