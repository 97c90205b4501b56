import type { Gpu, Resources, Usage } from '../../contract/index.ts'
import { freeOf, subtract } from '../state/scheduling/capacity.ts'
import { occupantsOf } from '../state/scheduling/allocations.ts'
import type { NodeRow, State, TaskRow } from '../state/state.ts'
import { type Family, gauge, type Labels } from './family.ts'

/** Returns the metrics of this node's host, GPUs and tasks. Each agent reports only its own node. */
export function hostFamilies(state: State, node: string, usage: Usage | null): Family[] {
  const row = state.nodes.get(node)
  const holders = occupantsOf(state, node)
  return [
    ...(usage ? usageFamilies(usage) : []),
    ...(row?.inventory ? gpuFamilies(state, row.inventory.gpus, row, holders, usage) : []),
    ...(row?.allocatable ? capacityFamilies(row, row.allocatable, holders) : []),
    ...taskFamilies(state, holders, usage),
  ]
}

const nodeGauge = (name: string, help: string, value: number) => gauge(`submarine_node_${name}`, help, value)

function usageFamilies(usage: Usage): Family[] {
  return [
    nodeGauge('cpu_utilization_ratio', 'CPU utilization of the node, from 0 to 1.', usage.cpu_percent / 100),
    nodeGauge('load1', 'One-minute load average.', usage.load1),
    nodeGauge('memory_used_bytes', 'Memory in use on the node.', usage.memory_used),
    nodeGauge('memory_size_bytes', 'Total memory of the node.', usage.memory_total),
    nodeGauge('disk_free_bytes', 'Free space on the disk of the store directory.', usage.disk_free),
    nodeGauge('disk_size_bytes', 'Size of the disk of the store directory.', usage.disk_total),
    nodeGauge('disk_low', 'Whether the disk is too full to accept new work.', usage.disk_low ? 1 : 0),
  ]
}

const kinds = [
  ['cpu', 'cpu_cores', 'cores'],
  ['memory', 'memory_bytes', 'memory'],
  ['gpu', 'gpus', 'GPUs'],
  ['disk', 'storage_bytes', 'disk'],
] as const satisfies readonly (readonly [keyof Resources, string, string])[]

function capacityFamilies(row: NodeRow, allocatable: Resources, holders: readonly TaskRow[]): Family[] {
  const held = subtract(allocatable, freeOf(row, holders).resources)
  return kinds.flatMap(([kind, name, text]) => [
    nodeGauge(`allocatable_${name}`, `Allocatable on this node: ${text}.`, allocatable[kind]),
    nodeGauge(`allocated_${name}`, `Allocated to tasks on this node: ${text}.`, held[kind]),
  ])
}

const taskLabels = (state: State, task: TaskRow): Labels => ({
  task: task.id,
  workload: task.workload,
  owner: state.workloads.get(task.workload)?.owner ?? '',
})

function taskFamilies(state: State, holders: readonly TaskRow[], usage: Usage | null): Family[] {
  const uses = new Map(usage?.tasks?.map((use) => [use.task, use]))
  const used = (name: string, help: string, kind: 'cpu' | 'memory') =>
    gauge(
      `submarine_task_used_${name}`,
      help,
      holders.map((task) => ({ labels: taskLabels(state, task), value: uses.get(task.id)?.[kind] })),
    )
  return [
    ...kinds.map(([kind, name, text]) =>
      gauge(
        `submarine_task_${name}`,
        `Allocated to a task on this node: ${text}.`,
        holders.map((task) => ({ labels: taskLabels(state, task), value: task.resources[kind] })),
      ),
    ),
    used('cpu_cores', 'CPUs in use by a task on this node.', 'cpu'),
    used('memory_bytes', 'Memory in use by a task on this node.', 'memory'),
  ]
}

function gpuFamilies(
  state: State,
  gpus: readonly Gpu[],
  row: NodeRow,
  holders: readonly TaskRow[],
  usage: Usage | null,
): Family[] {
  const live = new Map(usage?.gpus.map((each) => [each.uuid, each]))
  const pool = new Set(row.gpus)
  const held = new Set(holders.flatMap((task) => task.gpus))
  const each = (
    name: string,
    help: string,
    value: (gpu: Gpu, now: Reading | undefined) => number | null | undefined,
  ) =>
    gauge(
      `submarine_gpu_${name}`,
      help,
      gpus.map((gpu) => ({ labels: { gpu: gpu.uuid }, value: value(gpu, live.get(gpu.uuid)) })),
    )
  return [
    gauge(
      'submarine_gpu_info',
      'Information about the GPU. The value is always 1.',
      gpus.map((gpu) => ({
        labels: {
          gpu: gpu.uuid,
          index: gpu.index,
          vendor: gpu.vendor,
          model: gpu.model,
          driver: gpu.driver ?? '',
        },
        value: 1,
      })),
    ),
    each('utilization_ratio', 'GPU utilization, from 0 to 1.', (_gpu, now) =>
      ratio(now?.utilization_percent),
    ),
    each('memory_used_bytes', 'GPU memory in use by all processes.', (_gpu, now) => now?.memory_used),
    each('memory_size_bytes', 'Total GPU memory.', (gpu) => gpu.memory),
    each('temperature_celsius', 'GPU temperature.', (_gpu, now) => now?.temperature_c),
    each('power_watts', 'GPU power draw.', (_gpu, now) => now?.power_w),
    each('in_pool', 'Whether the GPU is in the pool that tasks can use.', (gpu) =>
      pool.has(gpu.uuid) ? 1 : 0,
    ),
    each('faulty', 'Whether the GPU is unhealthy, missing, or owned by another node.', (gpu, now) =>
      gpu.fault || now?.fault ? 1 : 0,
    ),
    each(
      'blocked',
      'Whether processes from outside the cluster prevent the GPU from being allocated.',
      (_gpu, now) => blocked(now),
    ),
    gauge(
      'submarine_gpu_processes',
      'Number of compute and graphics processes on the GPU, from tasks and from outside the cluster.',
      processCounts(gpus, live),
    ),
    each('foreign_memory_bytes', 'GPU memory in use by processes from outside the cluster.', (_gpu, now) =>
      foreignMemory(now),
    ),
    each('held', 'Whether the GPU is allocated to a task.', (gpu) => (held.has(gpu.uuid) ? 1 : 0)),
    gauge(
      'submarine_gpu_holder',
      'The task that the GPU is allocated to. The value is always 1.',
      holders.flatMap((task) =>
        task.gpus.map((gpu) => ({ labels: { gpu, ...taskLabels(state, task) }, value: 1 })),
      ),
    ),
  ]
}

type Reading = Usage['gpus'][number]

const blocked = (now: Reading | undefined) =>
  now?.processes && (now.processes.some((process) => process.blocking) ? 1 : 0)

const foreignMemory = (now: Reading | undefined) =>
  now?.processes?.filter(({ task }) => task === null).reduce((sum, { memory }) => sum + (memory ?? 0), 0)

function processCounts(gpus: readonly Gpu[], live: ReadonlyMap<string, Reading>) {
  return gpus.flatMap(({ uuid }) => {
    const processes = live.get(uuid)?.processes
    const ours = processes?.filter(({ task }) => task !== null).length
    return [
      { labels: { gpu: uuid, whose: 'ours' }, value: ours },
      { labels: { gpu: uuid, whose: 'foreign' }, value: processes && processes.length - (ours ?? 0) },
    ]
  })
}

const ratio = (percent: number | null | undefined) =>
  typeof percent === 'number' ? percent / 100 : undefined
