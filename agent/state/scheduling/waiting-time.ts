import { buildsOf } from '../core/references.ts'
import type { TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { gangsOf, type Workload } from '../workloads/queries.ts'
import { addToLedger } from '../quotas/accounting.ts'
import { holdsCompute } from './allocations.ts'
import { tasksFor } from '../tasks/gangs.ts'

/**
 * Records how long each gang of these pending tasks has waited for GPUs. Call it before they are placed. Time that more
 * servers would not save is left out: dependencies, builds, retry delays and an array's own limit.
 */
export function recordWaits(tx: Transaction, workload: Workload, placed: readonly TaskRow[]): void {
  if (workload.cluster || !['experiment', 'session'].includes(workload.kind)) return
  if (!placed.some(({ resources }) => resources.gpu)) return
  const { spec } = tx.getOrThrow('workloads', workload.id, 'workload')
  const built = buildsOf(spec).map((id) => tx.get('workloads', id)?.finished_at)
  const slots = freeSlots(tx, workload)
  const seconds = gangsOf(workload, placed).map((gang, at) => {
    const requeued = gang.flatMap(({ not_before, past }) => [not_before, past?.at(-1)?.finished_at])
    const since = Math.max(...[workload.queued_at, ...built, ...requeued].map(msOf), slots[at] ?? 0)
    return Math.max(0, Date.parse(tx.at) - since) / 1000
  })
  addToLedger(tx, workload, tx.at.slice(0, 10), {
    gpu_starts: seconds.length,
    wait_seconds: seconds.reduce((sum, one) => sum + one, 0),
    max_wait_seconds: Math.max(...seconds),
  })
}

const msOf = (time: string | null | undefined) => (time ? Date.parse(time) : 0)

/** Returns since when (ms) each free slot of a limited array has been free, earliest first. An unused slot has 0. */
function freeSlots(tx: Transaction, workload: Workload): number[] {
  const limit = workload.array_limit ?? Infinity
  if (limit >= workload.tasks.length) return []
  const tasks = tasksFor(tx, workload)
  return tasks
    .map(({ saving, finished_at, past }) => msOf(saving?.since ?? finished_at ?? past?.at(-1)?.finished_at))
    .sort((a, b) => a - b)
    .slice(tasks.filter(holdsCompute).length - limit)
}
