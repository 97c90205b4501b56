import { message } from '../../contract/messages/cluster.ts'
import type { CommandOf } from '../state/commands.ts'
import { isHolder } from '../state/scheduling/reserved.ts'
import { billOf } from '../state/quotas/billing.ts'
import type { ReservationRow, State, TaskRow } from '../state/state.ts'
import { type Workload, workloadOf } from '../state/workloads/queries.ts'
import type { ClusterIndex } from './cluster-index.ts'
import { holdsCompute } from '../state/scheduling/allocations.ts'

export type Eviction = Omit<CommandOf<'workload.evict'>, 'type'>

interface Other {
  readonly task: TaskRow
  readonly workload: Workload
}

/**
 * Returns evictions for other users' tasks that have no time limit and occupy a reservation that has begun. Tasks with
 * a time limit continue.
 */
export function overruns({ view }: ClusterIndex, state: State, now: number): Eviction[] {
  const begun = [...state.reservations.values()].filter(
    (row) => Date.parse(row.starts_at) <= now && now < Date.parse(row.ends_at),
  )
  const due = new Map<string, { row: ReservationRow; tasks: Set<string> }>()
  for (const node of new Set(begun.flatMap(({ nodes }) => nodes)).values()) {
    const nodeCap = view.nodeCap(node)
    const rows = begun.filter(({ nodes }) => nodes.includes(node))
    const [row] = rows
    if (!nodeCap || !row) continue
    const others = othersOf(state, rows, [...nodeCap.occupants.values()])
    const whole = rows.find(({ gpus }) => gpus === null)
    const leaving = whole ? others.filter(isEndless) : tooMany(rows, others, nodeCap.row.gpus.length, now)
    for (const { task } of leaving) {
      const known = due.get(task.workload) ?? { row: whole ?? row, tasks: new Set<string>() }
      due.set(task.workload, known)
      known.tasks.add(task.id)
    }
  }
  return [...due].map(([id, { row, tasks }]) => eviction(id, [...tasks].toSorted(), row))
}

const othersOf = (state: State, rows: readonly ReservationRow[], occupants: readonly TaskRow[]): Other[] =>
  occupants.flatMap((task) => {
    const workload = workloadOf(state, task.workload)
    const isTheirs = !workload || rows.some((row) => isHolder(row, workload))
    return isTheirs || task.evict || !holdsCompute(task) ? [] : [{ task, workload }]
  })

const isEndless = ({ workload }: Other): boolean =>
  workload.limit_seconds === null && !workload.stop_requested

/** Returns the tasks to evict in order to free the reserved devices, preferring those that lose the least work. */
function tooMany(
  rows: readonly ReservationRow[],
  others: readonly Other[],
  devices: number,
  now: number,
): Other[] {
  const reserved = rows.reduce((sum, { gpus }) => sum + (gpus ?? 0), 0)
  const held = (some: readonly Other[]) => new Set(some.flatMap(({ task }) => task.gpus)).size
  const lossOf = ({ task }: Other) =>
    task.started_at === null ? 0 : billOf(task) * (now - Date.parse(task.started_at))
  const byLoss = others
    .filter((other) => isEndless(other) && other.task.gpus.length > 0)
    .toSorted((a, b) => lossOf(a) - lossOf(b) || (a.task.id < b.task.id ? -1 : 1))
  const leaving: Other[] = []
  for (const other of byLoss) {
    if (held(others.filter((one) => !leaving.includes(one))) + reserved <= devices) break
    leaving.push(other)
  }
  return leaving
}

function eviction(id: string, tasks: readonly string[], { name, ends_at }: ReservationRow): Eviction {
  const text = message('evict.reserved', { name, until: ends_at })
  return { id, tasks, eviction: { cause: 'reserved', reason: { code: 'reserved', text }, then: 'queue' } }
}
