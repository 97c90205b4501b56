import type { ExperimentSummary } from '../../../contract/api/objects.ts'
import type { Node } from '../../../contract/cluster/nodes.ts'
import type { Explanation, Limits } from '../../../contract/workload/scheduling.ts'
import { bounds, t } from '../../messages/queue.ts'
import { t as tasks } from '../../messages/tasks.ts'
import { bytes } from '../../ui/format.ts'
import { hasPendingTasks } from '../experiments/experiments.ts'
import { named } from '../sharing/sharing.ts'

const classOrder = { high: 0, normal: 1, low: 2 }

/** Returns the pending experiments, sorted by queue position if known, then by priority and submission time. */
export function pendingOf(
  experiments: readonly ExperimentSummary[],
  known: ReadonlyMap<string, Explanation> = new Map(),
): ExperimentSummary[] {
  const placeOf = ({ id }: ExperimentSummary) => known.get(id)?.position ?? Infinity
  const classOf = ({ spec }: ExperimentSummary) => classOrder[spec.priority ?? 'normal']
  return experiments.filter(hasPendingTasks).toSorted((a, b) => {
    const first = placeOf(a)
    const second = placeOf(b)
    if (first !== second) return first - second
    return classOf(a) - classOf(b) || (a.created_at < b.created_at ? -1 : 1)
  })
}

/** Lists the jobs that hold the requested resources: `unet (ana)`, or only `ana` if the user cannot see the job. */
export function heldBy({ nodes, reason }: Explanation): string[] {
  // The jobs on the nodes are not necessarily those that use up the quota.
  if (['over_quota', 'quota_kept', 'budget_used', 'storage_quota_exceeded'].includes(reason?.code ?? ''))
    return []
  const holders = nodes.flatMap(({ holders: found }) => found)
  return [
    ...new Set(holders.map(({ workload, name, owner }) => (workload ? tasks.ofOwner(name, owner) : owner))),
  ]
}

/** Counts the free and total GPUs of the nodes that accept tasks. */
export function freeGpus(nodes: readonly Node[]): { free: number; all: number } {
  const there = nodes.filter((node) => node.liveness === 'ready' && !node.cordon && !node.unhealthy_since)
  const all = there.reduce((sum, { allocatable }) => sum + (allocatable?.gpu ?? 0), 0)
  return { all, free: all - there.reduce((sum, { allocated }) => sum + allocated.gpu, 0) }
}

/** An experiment with idle GPUs. */
export interface Idle {
  readonly experiment: ExperimentSummary
  readonly gpus: number
  readonly since: string
}

/** Lists the experiments with idle GPUs, longest idle first. */
export function idleWork(experiments: readonly ExperimentSummary[]): Idle[] {
  return experiments
    .flatMap((experiment) => (experiment.idle ? { experiment, ...experiment.idle } : []))
    .toSorted((a, b) => (a.since < b.since ? -1 : 1))
}

/** Formats the resources that the pending tasks request, such as `2 GPUs, 8 CPUs, 32 GiB`. */
export function takes({ pending: { gpu, cpu, memory } }: ExperimentSummary): string {
  return [...(gpu ? [t.gpus(gpu)] : []), t.cpus(cpu), bytes(memory)].join(', ')
}

export const subjectLabel = (subject: string): string => {
  if (subject === 'cluster') return t.wholeCluster
  if (subject === 'user:*') return t.otherUsers
  if (subject === 'team:*') return t.otherTeams
  return named(subject)
}

/** One limit of a quota, with its current usage. */
export interface QuotaLimit {
  readonly name: string
  readonly used: number | null
  readonly limit: number
  readonly text: string
}

const kinds: readonly [kind: keyof Limits, write: (value: number) => string][] = [
  ['gpu', String],
  ['cpu', String],
  ['memory', bytes],
  ['disk', bytes],
  ['storage', bytes],
  ['running', String],
  ['gpu_hours_month', (value) => String(Math.round(value * 10) / 10)],
  ['money_month', (value) => String(Math.round(value * 100) / 100)],
  ['requests_per_minute', String],
  ['tokens_per_minute', String],
]

/** Lists the limits that a quota sets, with their current usage. */
export function quotaLimits(limits: Limits, use: Partial<Record<keyof Limits, number>> | null): QuotaLimit[] {
  return kinds.flatMap(([kind, write]) => {
    const limit = limits[kind]
    if (limit === null) return []
    const used = use?.[kind] ?? null
    const text = used === null ? t.atMost(write(limit)) : t.usedOf(write(used), write(limit))
    return [{ name: bounds[kind], used, limit, text }]
  })
}

/** Parses a limit field. Returns null (no limit) for an empty field, and NaN for invalid input. */
export const parseLimit = (text: string): number | null => (text.trim() === '' ? null : Number(text))
