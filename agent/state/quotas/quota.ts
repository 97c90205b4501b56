import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { QuotaRow, State, TaskRow } from '../state.ts'
import type { Workload } from '../workloads/queries.ts'
import { overBudget } from './budget.ts'
import { holdsCompute, nothingUsed, type Use, usageOf } from '../scheduling/allocations.ts'
import { wholeGpusAsked } from './prices.ts'
import { quotaOf } from './fair-share.ts'
import { subjectsOf } from './billing.ts'

const kinds = ['gpu', 'cpu', 'memory', 'disk', 'running'] as const
type Kind = (typeof kinds)[number]

export function plus(a: Use, b: Use): Use {
  return {
    gpu: a.gpu + b.gpu,
    cpu: a.cpu + b.cpu,
    memory: a.memory + b.memory,
    disk: a.disk + b.disk,
    running: a.running + b.running,
  }
}

/** Returns the usage that these tasks would add. `first` means that no task of their workload holds resources yet. */
export function askOf(
  state: Pick<State, 'nodes'>,
  tasks: readonly Pick<TaskRow, 'resources' | 'gpu'>[],
  first: boolean,
): Use {
  return tasks.reduce(
    (sum, task) => {
      const { cpu, memory, disk } = task.resources
      const gpu = wholeGpusAsked(state, task)
      return plus(sum, { gpu, cpu: Math.round(cpu * 1000), memory, disk, running: 0 })
    },
    { ...nothingUsed, running: first ? 1 : 0 },
  )
}

/** Returns the reason why these pending tasks would exceed a quota or budget at `now` (ms), or null. */
export function overQuota(
  state: State,
  workload: Workload,
  tasks: readonly TaskRow[],
  now: number,
): StoredReason | null {
  if (!state.quotas.size) return null
  const first = !workload.tasks.some((id) => holdsCompute(state.tasks.get(id)))
  const ask = askOf(state, tasks, first)
  const useOf = (subject: string) => usageOf(state, subject)
  return overLimits(state, workload, ask, useOf) ?? overBudget(state, workload, now)
}

/** Checks the quota limits against the caller's own count of usage, as the planner does within a pass. */
export function overLimits(
  state: Pick<State, 'quotas'>,
  workload: Pick<Workload, 'owner' | 'quota_team'>,
  ask: Use,
  useOf: (subject: string) => Use,
): StoredReason | null {
  for (const subject of subjectsOf(workload)) {
    const over = overLimitsOf(state, subject, ask, useOf)
    if (over) return over
  }
  return null
}

/** Like `overLimits`, for one subject. */
export function overLimitsOf(
  state: Pick<State, 'quotas'>,
  subject: string,
  ask: Use,
  useOf: (subject: string) => Use,
): StoredReason | null {
  const limits = quotaOf(state, subject)?.limits
  if (!limits) return null
  const use = useOf(subject)
  const over = kinds.find((kind) => ask[kind] > 0 && use[kind] + ask[kind] > limitOf(limits, kind))
  return over ? refusal(subject, over, limitOf(limits, over), use[over], ask[over]) : null
}

function limitOf(limits: QuotaRow['limits'], kind: Kind): number {
  const limit = limits[kind]
  return limit === null ? Infinity : kind === 'cpu' ? Math.round(limit * 1000) : limit
}

/** Returns the largest request that stays within all quotas of the workload. */
export function remainingQuota(
  state: Pick<State, 'quotas'>,
  workload: Pick<Workload, 'owner' | 'quota_team'>,
  useOf: (subject: string) => Use,
): Use {
  const remaining = { gpu: Infinity, cpu: Infinity, memory: Infinity, disk: Infinity, running: Infinity }
  for (const subject of subjectsOf(workload)) {
    const limits = quotaOf(state, subject)?.limits
    if (!limits) continue
    const use = useOf(subject)
    for (const kind of kinds) remaining[kind] = Math.min(remaining[kind], limitOf(limits, kind) - use[kind])
  }
  return remaining
}

function refusal(subject: string, kind: Kind, limit: number, used: number, requested: number): StoredReason {
  const shown = (value: number) => (kind === 'cpu' ? value / 1000 : Math.round(value * 100) / 100)
  const amounts = { limit: shown(limit), used: shown(used), requested: shown(requested) }
  return { code: 'over_quota', text: message('pending.quota', { subject, kind, ...amounts }) }
}
