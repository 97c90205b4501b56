import { type GpuGroup, gpuGroups, gpuRanges } from '../../contract/cluster/gpu-use.ts'
import type { Gpu, GpuHolder, GpuProcess, Node } from '../../contract/cluster/nodes.ts'
import { formatLimit } from '../../contract/grammar/duration.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import type { Reservation } from '../../contract/workload/scheduling.ts'
import type { Terminal } from '../terminal.ts'
import { type Column, plain, table } from './table.ts'
import { localTime } from './time.ts'

interface Device {
  readonly gpu: Gpu
  readonly usage: NonNullable<Node['usage']>['gpus'][number] | undefined
  readonly held: readonly string[]
  readonly pooled: boolean
}

/** Formats which GPUs are free, and who has the others until when. Empty if the nodes have no GPUs. */
export function gpuUseTable(nodes: readonly Node[], reservations: readonly Reservation[] = []): string {
  const begun = reservations.filter(({ starts_at }) => Date.parse(starts_at) <= Date.now())
  const rows = nodes.flatMap((node) => {
    const reserved = begun.filter((one) => one.nodes.includes(node.id))
    return gpuGroups(node).map((group) => ({ ...group, node: node.name, ...useCells(group, reserved) }))
  })
  const columns: Column<(typeof rows)[number]>[] = [
    { title: 'NODE', cell: ({ node }) => node },
    { title: 'GPUS', cell: ({ gpus }) => gpuRanges(gpus) },
    { title: 'MODEL', cell: ({ model }) => plain(model) },
    { title: 'USE', cell: ({ use }) => plain(use) },
    { title: 'UNTIL', cell: ({ until }) => until },
  ]
  return rows.length ? `\n${table(columns, rows)}` : ''
}

/** A reservation is for a number of GPUs, not for particular ones. */
function useCells(group: GpuGroup, reserved: readonly Reservation[]) {
  if (group.state !== 'free' || !reserved.length)
    return { use: groupText(group), until: group.holder ? endText(group.holder) : '-' }
  const parts = reserved.map(({ gpus, holders }) => {
    const subject = gpus ? `${counted(gpus, 'GPU')} of the node ${gpus > 1 ? 'are' : 'is'}` : 'the node is'
    return `${subject} reserved for ${holders.join(', ')}`
  })
  return {
    use: [`${group.gpus.length} unused`, ...parts].join('; '),
    until: reserved.map(({ ends_at }) => localTime(ends_at)).join('; '),
  }
}

const kindNouns = {
  experiment: 'job',
  session: 'notebook',
  replica: 'endpoint',
  build: 'build',
  check: 'check',
}

function groupText({ state, gpus, task, holder, users = [], fault }: GpuGroup): string {
  if (holder) return `${holder.owner}: ${kindNouns[holder.kind]} ${holder.name ?? ''}`.trim()
  return {
    free: `${gpus.length} free`,
    held: task ?? '',
    foreign: `external process${users.length ? ` of ${users.join(', ')}` : ''}`,
    faulty: `unavailable: ${fault?.code ?? 'not assigned to this node'}`,
    cordoned: 'unavailable: node is cordoned or unhealthy',
    unknown: 'unknown: node is unreachable',
  }[state]
}

function endText({ ends_at, limit_seconds, idle_stop_seconds: idle }: GpuHolder): string {
  const limit = ends_at
    ? localTime(ends_at)
    : limit_seconds && `${formatLimit(limit_seconds)} after its start`
  return [limit, idle && `idle for ${formatLimit(idle)}`].filter(Boolean).join(', or ') || 'no time limit'
}

/** Formats a node's GPUs, the processes on them, and any faults. */
export function nodeGpus(terminal: Terminal, n: Node): string {
  const devices = (n.inventory?.gpus ?? []).map((gpu) => ({
    gpu,
    usage: n.usage?.gpus.find(({ uuid }) => uuid === gpu.uuid),
    held: n.gpus_held.filter(({ uuid }) => uuid === gpu.uuid).map(({ task }) => task),
    pooled: n.gpus_pooled?.includes(gpu.uuid) ?? true,
  }))
  const processes = devices.flatMap(({ gpu, usage }) =>
    // The processes of a GPU in MIG mode are listed under its slices.
    gpu.mig_mode ? [] : (usage?.processes ?? []).map((process) => ({ gpu, process })),
  )
  return [
    ...(devices.length ? [`\n${table(deviceColumns, devices)}`] : []),
    ...(processes.length ? [`\n${table(processColumns, processes)}`] : []),
    ...(n.faults ?? []).map((fault) => `${terminal.paint('yellow', 'warning:')} ${plain(fault)}\n`),
  ].join('')
}

const deviceColumns: Column<Device>[] = [
  { title: 'GPU', cell: ({ gpu }) => String(gpu.index) },
  { title: 'MODEL', cell: ({ gpu }) => plain(gpu.mig ? `${gpu.model} ${gpu.mig.profile}` : gpu.model) },
  { title: 'MEMORY', cell: memoryOf },
  { title: 'LOAD', cell: ({ usage }) => figure(usage?.utilization_percent, '%') },
  { title: 'TEMP', cell: ({ usage }) => figure(usage?.temperature_c, ' °C') },
  { title: 'POWER', cell: ({ usage }) => figure(usage?.power_w, ' W') },
  { title: 'NUMA', cell: ({ gpu }) => String(gpu.numa ?? '-') },
  { title: 'LINKS', cell: linksOf },
  { title: 'STATE', cell: useOf },
  { title: 'UUID', cell: ({ gpu }) => plain(gpu.uuid) },
]

const processColumns: Column<{ gpu: Gpu; process: GpuProcess }>[] = [
  { title: 'GPU', cell: ({ gpu }) => String(gpu.index) },
  { title: 'PID', cell: ({ process }) => String(process.pid) },
  { title: 'USER', cell: ({ process }) => plain(process.user ?? '-') },
  { title: 'MEMORY', cell: ({ process }) => (process.memory === null ? '-' : formatBytes(process.memory)) },
  { title: 'KIND', cell: ({ process }) => process.kind },
  {
    title: 'TASK',
    cell: ({ process }) => process.task ?? (process.blocking ? 'external (blocks GPU)' : 'external'),
  },
  { title: 'PROGRAM', cell: ({ process }) => plain(process.name) },
]

const figure = (value: number | null | undefined, unit: string) =>
  value === null || value === undefined ? '-' : `${Math.round(value)}${unit}`

function memoryOf({ gpu, usage }: Device): string {
  const used = usage?.memory_used ?? null
  const total = gpu.memory === null ? 'unknown' : formatBytes(gpu.memory)
  return used === null ? total : `${formatBytes(used)}/${total}`
}

/** Summarizes the links to the other GPUs, such as `NV12×7` or `PHB×1 SYS×2`. */
function linksOf({ gpu }: Device): string {
  const counts = new Map<string, number>()
  for (const link of Object.values(gpu.links ?? {})) counts.set(link, (counts.get(link) ?? 0) + 1)
  return [...counts].map(([link, count]) => `${link}×${count}`).join(' ') || '-'
}

function useOf({ gpu, usage, held, pooled }: Device): string {
  const fault = gpu.fault ?? usage?.fault
  if (fault) return plain(held.length ? `${held.join(', ')} (${fault.code})` : `UNAVAILABLE: ${fault.code}`)
  if (gpu.mig_mode) return 'partitioned (MIG)'
  const shared = gpu.shared ? ' (shared, no isolation)' : ''
  if (held.length) return plain(held.join(', ')) + shared
  if (!pooled) return 'UNAVAILABLE: not assigned to this node'
  return (
    (usage?.processes?.some((process) => process.blocking) ? 'used by an external process' : 'free') + shared
  )
}
