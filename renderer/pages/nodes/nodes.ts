import type { AgentLogLine } from '../../../contract/cluster/agent-log.ts'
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
  const used = usage ? usage.disk_total - usage.disk_free : null
  return {
    value: share(used, usage?.disk_total),
    text: usage ? t.free(bytes(usage.disk_free)) : noFigure(node),
    reserved: null,
    title: t.diskInUse(bytes(used), bytes(usage?.disk_total)) + (usage?.disk_low ? t.diskNearlyFull : ''),
    scarce: true,
  }
}

/**
 * The state of a GPU. `held`: allocated to a task. `foreign`: used by an external process. `faulty`: excluded
 * from the pool. `cut`: partitioned into MIG instances.
 */
export type GpuState = 'free' | 'held' | 'foreign' | 'faulty' | 'cut' | 'unknown'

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
    const utilization = now?.utilization_percent ?? null
    const memory = share(now?.memory_used, gpu.memory)
    const cause = gpu.fault ?? now?.fault
    const isOurs = gpu.mig_mode === true || tasks.length > 0 || (node.gpus_pooled?.includes(gpu.uuid) ?? true)
    const fault = cause ? localized(cause) : isOurs ? null : t.notInPool
    return {
      gpu,
      state: stateOf(node, {
        held: tasks.length > 0,
        fault,
        cut: gpu.mig_mode ?? false,
        foreign: isForeign(now, utilization, memory),
      }),
      tasks,
      fault,
      utilization,
      memory,
      memoryUsed: now?.memory_used ?? null,
      temperature: now?.temperature_c ?? null,
      power: now?.power_w ?? null,
    }
  })
}

type Now = NonNullable<Node['usage']>['gpus'][number] | undefined
/** Uses the driver's process list if there is one, and otherwise guesses from utilization. */
const isForeign = (now: Now, utilization: number | null, memory: number | null) =>
  now?.processes
    ? now.processes.some(({ blocking }) => blocking)
    : (utilization ?? 0) > 10 || (memory ?? 0) > 0.1

interface Seen {
  readonly held: boolean
  readonly fault: string | null
  readonly cut: boolean
  readonly foreign: boolean
}
function stateOf(node: Node, { held, fault, cut, foreign }: Seen): GpuState {
  if (node.liveness === 'unreachable') return 'unknown'
  if (fault) return 'faulty'
  if (cut) return 'cut'
  return held ? 'held' : foreign ? 'foreign' : 'free'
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
