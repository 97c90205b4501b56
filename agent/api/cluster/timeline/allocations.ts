import { setImmediate } from 'node:timers/promises'
import { holdsResources, isFinal } from '../../../../contract/index.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { ClusterIndex } from '../../../scheduler/cluster-index.ts'
import { planSteps } from '../../../scheduler/plan.ts'
import type { Surroundings } from '../../../scheduler/surroundings.ts'
import { allocationOf, dayMs, daysIn, overlapMs, type Period } from '../../../state/quotas/gpu-allocations.ts'
import type { Archived, GpuAllocation, State } from '../../../state/state.ts'
import type { Archive } from '../../../store/metadata/archive.ts'
import { tasksOf } from '../../access/authorize.ts'
import { gpuHolder } from '../gpu-holders.ts'
import { isSuspended } from '../../../state/tasks/suspended.ts'

export interface ShownAllocation extends GpuAllocation {
  /** Absent if the attempt has ended. */
  readonly state?: 'running' | 'announced'
  /** The end of its time limit, in ms. */
  readonly limit?: number
}

/** A smaller difference to the ledger is due to rounding. */
const toleranceMs = 30_000

/** Returns the keys of the archive's index `gpuDay` that cover a period. */
export function dayRange(period: Period): { from: string; to: string } {
  const from = new Date(period.start).toISOString().slice(0, 10)
  return { from, to: new Date(period.end - 1 + dayMs).toISOString().slice(0, 10) }
}

/**
 * Passes every attempt on the UTC days of a period to `add`, once and in no order. Returns the GPU time, in ms, that the
 * ledger has for those days beyond these attempts.
 */
export async function readAllocations(
  cluster: Cluster,
  period: Period,
  now: number,
  add: (allocation: ShownAllocation) => void,
): Promise<number> {
  // All three are taken at the same log entry, so an attempt that ends meanwhile counts once.
  const state = cluster.state()
  const archive = cluster.archive()
  const recorded = cluster.allocations(period)

  const { from, to } = dayRange(period)
  const days = { start: Date.parse(from), end: Date.parse(to) }
  let missingMs = chargedMs(state, period)
  const count = (one: ShownAllocation) => {
    if (!one.state) missingMs -= one.count * overlapMs(one, days)
    add(one)
  }
  for (const one of current(state, now)) count(one)
  for await (const one of recorded) count(one)
  if (missingMs < toleranceMs) return 0

  // Old jobs have no recorded allocations, but those that still exist list their last attempts.
  const known = new Set<string>()
  for await (const { attempt } of cluster.allocations(period)) known.add(attempt)
  for await (const record of workloadsIn(state, archive, period))
    for (const one of listedAttempts(state, record, now)) if (!known.has(one.attempt)) count(one)
  return missingMs < toleranceMs ? 0 : missingMs
}

function chargedMs({ ledger }: State, period: Period): number {
  const days = new Set(daysIn(period))
  return ledger.reduce((sum, { day, gpu_seconds }) => sum + (days.has(day) ? gpu_seconds * 1000 : 0), 0)
}

/** An attempt that is saving has released its GPUs, but gets its record only at its end. */
function* current(state: State, now: number): Generator<ShownAllocation> {
  for (const task of state.tasks.values()) {
    const one =
      holdsResources(task.state) &&
      !isSuspended(task) &&
      allocationOf(state, state.workloads.get(task.workload), task, now)
    if (!one) continue
    const limit = gpuHolder(state, task)?.ends_at
    yield task.saving ? one : { ...one, state: 'running', ...(limit && { limit: Date.parse(limit) }) }
  }
}

async function* workloadsIn(state: State, archive: Archive, period: Period): AsyncGenerator<Archived> {
  for (const workload of state.workloads.values()) {
    yield { workload, tasks: tasksOf(state, workload) }
    await setImmediate()
  }
  for await (const record of archive.select('gpuDay', dayRange(period)))
    if (!state.workloads.has(record.workload.id)) yield record
}

function listedAttempts(state: State, { workload, tasks }: Archived, now: number): GpuAllocation[] {
  const row = { ...workload, owner: workload.handed_over_from ?? workload.owner }
  return tasks.flatMap((task) =>
    [...(task.past ?? []), ...(isFinal(task.state) ? [task] : [])]
      .filter(({ started_at }) => started_at !== null)
      .flatMap(
        (attempt) =>
          allocationOf(
            state,
            row,
            { ...task, ...attempt, saving: null, suspension: null, resumed_at: null },
            now,
          ) ?? [],
      ),
  )
}

/** Returns the GPUs that the scheduler holds for pending jobs from a known time on. It yields between steps. */
export function* announcedSteps(
  state: State,
  surroundings: Surroundings,
  period: Period,
): Generator<void, ShownAllocation[], void> {
  if (period.end <= surroundings.now) return []
  const index = yield* ClusterIndex.build(state)
  const { holds } = yield* planSteps(index, state, surroundings, { updateReasons: 'nothing' })
  return holds
    .filter(({ kind, certain }) => kind === 'ahead' && certain)
    .flatMap(({ owner: { id, name, kind, owner, team, limit_seconds }, at: start, remaining }) =>
      index.view.nodeCaps.flatMap(({ index: at, row }): ShownAllocation[] => {
        const gpus = [...(remaining.get(at)?.without ?? [])].map((uuid) => [uuid, '?'] as const)
        if (!gpus.length) return []
        const limit = limit_seconds && start + limit_seconds * 1000
        const time = limit ? { start, end: limit, limit } : { start, end: period.end }
        const where = { node: row.id, place: row.name, gpus, count: 0 }
        return [{ state: 'announced', job: { id, name, kind }, attempt: '', owner, team, ...time, ...where }]
      }),
    )
}
