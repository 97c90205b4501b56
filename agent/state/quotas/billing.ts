import type { TaskRow } from '../state.ts'
import type { Workload } from '../workloads/queries.ts'

/** A task without GPU is billed too, by the part of a usual GPU host that comes with one GPU. */
const cpuPerGpu = 16
const memoryPerGpu = 128 * 1024 ** 3

/** Returns how many GPUs a task holds. Shares and slices count as fractions. */
export const gpusOf = ({ resources, whole_gpus }: Pick<TaskRow, 'resources' | 'whole_gpus'>): number =>
  whole_gpus ?? resources.gpu

/** Returns the GPU-seconds that a task is billed per second. */
export const billOf = (task: Pick<TaskRow, 'resources' | 'whole_gpus'>): number =>
  Math.max(gpusOf(task), task.resources.cpu / cpuPerGpu, task.resources.memory / memoryPerGpu)

/** Returns the user and team whose fair share a workload counts towards. */
export const sharersOf = ({ owner, quota_team }: Pick<Workload, 'owner' | 'quota_team'>): string[] =>
  quota_team === null ? [`user:${owner}`] : [`user:${owner}`, `team:${quota_team}`]

/** Returns the subjects whose quotas apply to a workload. */
export const subjectsOf = (workload: Pick<Workload, 'owner' | 'quota_team'>): string[] => [
  ...sharersOf(workload).toReversed(),
  'cluster',
]
