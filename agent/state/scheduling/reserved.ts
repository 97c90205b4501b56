import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { NodeRow, ReservationRow, State, TaskRow } from '../state.ts'
import { type Workload, workloadOf } from '../workloads/queries.ts'
import { limitCountsFrom } from '../tasks/suspended.ts'

/** A workload without a time limit is assumed to run this long, in ms. */
export const unlimitedMs = 24 * 3600_000

type Span = Pick<ReservationRow, 'starts_at' | 'ends_at'>

export const overlaps = (a: Span, b: Span): boolean => a.starts_at < b.ends_at && b.starts_at < a.ends_at

export function isHolder(
  { holders }: Pick<ReservationRow, 'holders'>,
  { owner, team }: Pick<Workload, 'owner' | 'team'>,
): boolean {
  return holders.includes(`user:${owner}`) || (team !== null && holders.includes(`team:${team}`))
}

/** Returns the latest end, in ms, of a workload that starts at `from`. */
export function endOf({ limit_seconds, drain_seconds, grace_seconds }: Workload, from: number): number {
  return limit_seconds === null
    ? from + unlimitedMs
    : from + (limit_seconds + drain_seconds + grace_seconds) * 1000
}

/** How much of a node a workload may use despite the reservations of others. */
export interface Reserved {
  /** Why the workload may not use the node at all, or null. */
  readonly whole: StoredReason | null
  /** How many more devices may be allocated, whether or not they are free now. */
  readonly gpus: number
  readonly reason: StoredReason | null
}

/** Returns the reservations sorted by ID. The order of the map differs between replicas, and results must not. */
export const reservationsOf = ({ reservations }: Pick<State, 'reservations'>): ReservationRow[] =>
  [...reservations.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1))

const unreserved: Reserved = { whole: null, gpus: Infinity, reason: null }

/**
 * Returns what a workload may use of a node from `now` (ms) until its time limit, given the reservations of others and
 * the node's occupants.
 */
export function reservedFor(
  state: State,
  workload: Workload,
  node: NodeRow,
  now: number,
  occupants: readonly TaskRow[],
): Reserved {
  if (!state.reservations.size) return unreserved
  const until = endOf(workload, now)
  const mine = (row: ReservationRow) => isHolder(row, workload)
  const rows = reservationsOf(state).filter(
    (row) => row.nodes.includes(node.id) && startOf(row) < until && now < Date.parse(row.ends_at),
  )
  const others = rows.filter((row) => !mine(row))
  const whole = others.find((row) => row.gpus === null)
  if (whole) return { whole: reasonOf(whole, node, now), gpus: 0, reason: reasonOf(whole, node, now) }
  const [first] = others
  if (!first) return unreserved
  const instants = [now, ...others.map(startOf)].filter((at) => at >= now)
  const freeGpus = instants.map((at) =>
    capacityAt(
      state,
      node,
      rows.filter((row) => isAt(row, at)),
      now,
      at,
      occupants,
      mine,
    ),
  )
  return { whole: null, gpus: Math.min(...freeGpus), reason: reasonOf(first, node, now) }
}

/** Returns whether a task's time limit ends it by `at` (ms). */
export function endsBy(workload: Workload, task: TaskRow, at: number): boolean {
  return workload.limit_seconds !== null && endOf(workload, limitCountsFrom(task)) <= at
}

const startOf = (row: ReservationRow) => Date.parse(row.starts_at)
const isAt = (row: ReservationRow, at: number) => startOf(row) <= at && at < Date.parse(row.ends_at)

/** Returns the devices available at `at`. Each reservation takes its size or its holders' usage, if that is larger. */
function capacityAt(
  state: State,
  node: NodeRow,
  rows: readonly ReservationRow[],
  now: number,
  at: number,
  occupants: readonly TaskRow[],
  mine: (row: ReservationRow) => boolean,
): number {
  const inside = new Map<ReservationRow, Set<string>>(rows.map((row) => [row, new Set()]))
  const outside = new Set<string>()
  for (const task of occupants) {
    const workload = workloadOf(state, task.workload)
    if (!workload || (at > now && endsBy(workload, task, at))) continue
    const row = rows.find((each) => isHolder(each, workload))
    for (const uuid of task.gpus) (row ? inside.get(row) : outside)?.add(uuid)
  }
  let left = node.gpus.length - outside.size
  for (const [row, used] of inside) left -= mine(row) ? used.size : Math.max(used.size, row.gpus ?? 0)
  return left
}

function reasonOf({ name, gpus, ...span }: ReservationRow, node: NodeRow, now: number): StoredReason {
  const begun = Date.parse(span.starts_at) <= now
  const at = begun ? span.ends_at : span.starts_at
  return { code: 'reserved', text: message('pending.reserved', { node: node.name, gpus, name, begun, at }) }
}
