import type { TaskRow } from '../state.ts'
import type { Workload } from '../workloads.ts'

/** A task without GPU is billed too, by the part of a usual GPU host that comes with one GPU. */
const cpuPerGpu = 16
const memoryPerGpu = 128 * 1024 ** 3

/** What a task holds, in whole GPUs. */
export const gpusOf = ({ resources, whole_gpus }: Pick<TaskRow, 'resources' | 'whole_gpus'>): number =>
  whole_gpus ?? resources.gpu

/** GPU-seconds that a task is billed a second. */
export const billOf = (task: Pick<TaskRow, 'resources' | 'whole_gpus'>): number =>
  Math.max(gpusOf(task), task.resources.cpu / cpuPerGpu, task.resources.memory / memoryPerGpu)

/** Whom a workload's use counts to, beside the cluster. */
export const sharersOf = ({ owner, team }: Pick<Workload, 'owner' | 'team'>): string[] =>
  team === null ? [`user:${owner}`] : [`user:${owner}`, `team:${team}`]

/** Whose quotas bind a workload. */
export const subjectsOf = (workload: Pick<Workload, 'owner' | 'team'>): string[] => [
  ...sharersOf(workload).toReversed(),
  'cluster',
]
