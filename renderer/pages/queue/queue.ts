import type { ExperimentSummary } from '../../../contract/api/objects.ts'
import type { Node } from '../../../contract/cluster/nodes.ts'
import type { Explanation, Limits } from '../../../contract/workload/scheduling.ts'
import { bounds, t } from '../../messages/queue.ts'
import { t as tasks } from '../../messages/tasks.ts'
import { bytes } from '../../ui/format.ts'
import { hasPendingTasks } from '../experiments/experiments.ts'
import { named } from '../sharing/sharing.ts'

const classOrder = { high: 0, normal: 1, low: 2 }

/** What has no place yet: by its place in the scheduler's order, as far as that is known; then as it came, by class. */
export function pendingOf(
  experiments: readonly ExperimentSummary[],
  known: ReadonlyMap<string, Explanation> = new Map(),
): ExperimentSummary[] {
  const placeOf = ({ id }: ExperimentSummary) => known.get(id)?.position ?? Infinity
  const classOf = ({ spec }: ExperimentSummary) => classOrder[spec.priority ?? 'normal']
  return experiments.filter(hasPendingTasks).toSorted((a, b) => {
    const [first, second] = [placeOf(a), placeOf(b)]
    if (first !== second) return first - second
    return classOf(a) - classOf(b) || (a.created_at < b.created_at ? -1 : 1)
  })
}

/** Whose work holds what it waits for: `unet of ana`, or `ana` where the name is not for everybody. */
export function heldBy({ nodes, reason }: Explanation): string[] {
  // Who is on the nodes says nothing of who uses up a quota.
  if (['over_quota', 'quota_kept', 'budget_used'].includes(reason?.code ?? '')) return []
  const holders = nodes.flatMap(({ holders: found }) => found)
  return [
    ...new Set(holders.map(({ workload, name, owner }) => (workload ? tasks.ofOwner(name, owner) : owner))),
  ]
}

/** GPUs that no task holds, of all that the nodes that answer can give. */
export function freeGpus(nodes: readonly Node[]): { free: number; all: number } {
  const there = nodes.filter(({ liveness, cordon }) => liveness === 'ready' && !cordon)
  const all = there.reduce((sum, { allocatable }) => sum + (allocatable?.gpu ?? 0), 0)
  return { all, free: all - there.reduce((sum, { allocated }) => sum + allocated.gpu, 0) }
}

/** An experiment whose GPUs do nothing. */
export interface Idle {
  readonly experiment: ExperimentSummary
  readonly gpus: number
  readonly since: string
}

/** What holds GPUs and does nothing, the longest first. */
export function idleWork(experiments: readonly ExperimentSummary[]): Idle[] {
  return experiments
    .flatMap((experiment) => (experiment.idle ? { experiment, ...experiment.idle } : []))
    .toSorted((a, b) => (a.since < b.since ? -1 : 1))
}

/** What its tasks take that wait: `2 GPUs, 8 cores, 32 GiB`. */
export function takes({ pending: { gpu, cpu, memory } }: ExperimentSummary): string {
  return [...(gpu ? [t.gpus(gpu)] : []), t.cpus(cpu), bytes(memory)].join(', ')
}

export const subjectLabel = (subject: string): string => {
  if (subject === 'cluster') return t.wholeCluster
  if (subject === 'user:*') return t.otherUsers
  if (subject === 'team:*') return t.otherTeams
  return named(subject)
}

/** One bound of a quota, and how much of it is used. */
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
  ['running', String],
  ['gpu_hours_month', (value) => String(Math.round(value * 10) / 10)],
  ['money_month', (value) => String(Math.round(value * 100) / 100)],
]

/** The bounds that a quota sets, each with what is used of it. */
export function quotaLimits(limits: Limits, use: Record<keyof Limits, number> | null): QuotaLimit[] {
  return kinds.flatMap(([kind, write]) => {
    const limit = limits[kind]
    if (limit === null) return []
    const used = use?.[kind] ?? null
    const text = used === null ? t.atMost(write(limit)) : t.usedOf(write(used), write(limit))
    return [{ name: bounds[kind], used, limit, text }]
  })
}

/** An empty field means: no bound. A text that is no number is told apart by NaN. */
export const parseLimit = (text: string): number | null => (text.trim() === '' ? null : Number(text))
