import type { AgentLogLine } from '../../../contract/cluster/agent-log.ts'
import { gpuFault, type GpuState, gpuState } from '../../../contract/cluster/gpu-use.ts'
import type { Gpu, GpuProcess, Node } from '../../../contract/cluster/nodes.ts'
import type { Reservation } from '../../../contract/workload/scheduling.ts'
import { t } from '../../messages/nodes.ts'
import { bytes, cores, percent, share, unknown, localTime } from '../../ui/format.ts'
import { named } from '../sharing/sharing.ts'
import { localized, paired } from '../../messages/localized.ts'

/** The utilization of a resource. `value` and `reserved` are fractions of the node's total capacity. */
export interface Level {
  readonly value: number | null
  readonly text: string
  readonly reserved: number | null
  readonly title: string
  /** Whether high utilization is shown as a warning. */
  readonly scarce: boolean
}

/** The last metrics of an unreachable node are not shown. */
const live = (node: Node) => (node.liveness === 'unreachable' ? null : node.usage)

/** Returns the placeholder for a missing value, with the reason. */
const noFigure = (node: Node) =>
  `${unknown} ${node.liveness === 'unreachable' ? t.unreachable : t.notMeasured}`

export function cpuLevel(node: Node): Level {
  const used = live(node)?.cpu_percent ?? null
  const { allocated, allocatable, inventory } = node
  return {
    value: used === null ? null : used / 100,
    text: used === null ? noFigure(node) : percent(used),
    reserved: share(allocated.cpu, inventory?.cpu.cores),
    title: t.cpuInUse(percent(used), cores(allocated.cpu), cores(allocatable?.cpu)),
    scarce: false,
  }
}

export function memoryLevel(node: Node): Level {
  const usage = live(node)
  const { allocated, allocatable, inventory } = node
  return {
    value: share(usage?.memory_used, usage?.memory_total),
    text: usage ? `${bytes(usage.memory_used)} / ${bytes(usage.memory_total)}` : noFigure(node),
    reserved: share(allocated.memory, usage?.memory_total ?? inventory?.memory),
    title: t.memoryInUse(bytes(usage?.memory_used), bytes(allocated.memory), bytes(allocatable?.memory)),
    scarce: true,
  }
}

export function diskLevel(node: Node): Level {
  const usage = live(node)
  // As in df, reserved blocks do not count. An agent of 0.4 does not report them.
  const used = usage ? (usage.disks?.[0]?.used ?? usage.disk_total - usage.disk_free) : null
  const total = usage && (used ?? 0) + usage.disk_free
  return {
    value: share(used, total ?? undefined),
    text: usage ? t.free(bytes(usage.disk_free)) : noFigure(node),
    reserved: null,
    title: t.diskInUse(bytes(used), bytes(total)) + (usage?.disk_low ? t.diskNearlyFull : ''),
    scarce: true,
  }
}

export interface GpuView {
  readonly gpu: Gpu
  readonly state: GpuState
  /** The tasks that use the GPU. A shared GPU can have several. */
  readonly tasks: readonly string[]
  /** Why it is kept out of the pool. */
  readonly fault: string | null
  readonly utilization: number | null
  readonly memory: number | null
  readonly memoryUsed: number | null
  readonly temperature: number | null
  readonly power: number | null
}

export function gpuViews(node: Node): GpuView[] {
  const usage = live(node)
  return (node.inventory?.gpus ?? []).map((gpu) => {
    const now = usage?.gpus.find(({ uuid }) => uuid === gpu.uuid)
    const tasks = node.gpus_held.filter(({ uuid }) => uuid === gpu.uuid).map(({ task }) => task)
    const state = gpuState(node, gpu)
    const cause = gpuFault(node, gpu)
    return {
      gpu,
      state,
      tasks,
      fault: cause ? localized(cause) : state === 'faulty' ? t.notInPool : null,
      utilization: now?.utilization_percent ?? null,
      memory: share(now?.memory_used, gpu.memory),
      memoryUsed: now?.memory_used ?? null,
      temperature: now?.temperature_c ?? null,
      power: now?.power_w ?? null,
    }
  })
}

/** A process on a GPU. `key` is unique even if the process uses several MIG instances. */
export type ProcessRow = GpuProcess & { readonly key: string; readonly gpu: Gpu }

/**
 * Lists the processes on a node's GPUs, including external ones. A partitioned GPU is represented by its MIG
 * instances.
 */
export function gpuProcesses(node: Node): ProcessRow[] {
  const cards = (node.inventory?.gpus ?? []).filter(({ mig_mode }) => !mig_mode)
  return cards.flatMap((gpu) => {
    const { processes = [] } = live(node)?.gpus.find(({ uuid }) => uuid === gpu.uuid) ?? {}
    return processes.map((process, at) => ({ ...process, gpu, key: `${gpu.uuid} ${at}` }))
  })
}

/** Returns whether the node runs tasks as host processes, without isolation. */
export const withoutIsolation = (node: Node): boolean =>
  node.inventory !== null && node.inventory.runtimes.length > 0 && !node.inventory.runtimes.includes('docker')

export interface NodeNotice {
  readonly text: string
  readonly bad: boolean
}

/** Returns the node's cordon notice and warnings. `at` formats a time. */
export function nodeNotices(node: Node, at: (time: string) => string): NodeNotice[] {
  // Remove duplicates, because the node and the cluster can report the same warning.
  const { faults: found, fault_texts, usage } = node
  const faults = new Set(
    [...paired(found, fault_texts), ...paired(usage?.warnings, usage?.warning_texts)].map(localized),
  )
  const gaps = paired(node.network_gaps, node.network_gap_texts).map((gap) => ({
    text: localized(gap),
    bad: false,
  }))
  return [...cordonNotice(node, at), ...Array.from(faults, (text) => ({ text, bad: true })), ...gaps]
}

/**
 * Returns notices for the node's next three reservations. `all` must be sorted, and `now` is in ms since the
 * epoch.
 */
export function reservationNotices({ id }: Node, all: readonly Reservation[], now: number): NodeNotice[] {
  return all
    .filter(({ nodes, ends_at }) => nodes.includes(id) && Date.parse(ends_at) > now)
    .slice(0, 3)
    .map(({ name, gpus, holders, starts_at, ends_at }) => ({
      text: t.reservedFor(
        name,
        gpus,
        holders.map(named).join(', '),
        localTime(starts_at, now),
        localTime(ends_at, now),
      ),
      bad: false,
    }))
}

function cordonNotice({ cordon }: Node, at: (time: string) => string): NodeNotice[] {
  if (!cordon) return []
  const { by, drain, reason } = cordon
  const since = at(cordon.at)
  if (!drain) return [{ text: t.cordonedBy(by, since, reason), bad: false }]
  const label = drain.reboot ? t.restartedBy : t.drainedBy
  return [{ text: label(by, since, reason, at(drain.deadline)), bad: false }]
}

/** Formats an agent log line as the agent prints it, without the timestamp. */
export function agentLogText({ level, message, about, stack }: AgentLogLine): string {
  const isError = level === 'error' || level === 'fatal'
  const text = `${level.toUpperCase().padEnd(5)} ${message}${about && ` ${about}`}`
  return isError && stack ? `${text}\n${stack}` : text
}
