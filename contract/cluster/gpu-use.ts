// The console and the CLI tell in the same way which GPUs are free, and who has the others.
import type { Gpu, GpuHolder, Node } from './nodes.ts'

/**
 * The state of a GPU. `held`: allocated to a task. `foreign`: used by an external process. `faulty`: excluded from the
 * pool. `cut`: partitioned into MIG instances. `unknown`: its node is unreachable.
 */
export type GpuState = 'free' | 'held' | 'foreign' | 'faulty' | 'cut' | 'unknown'

const readingOf = ({ usage }: Node, gpu: Gpu) => usage?.gpus.find(({ uuid }) => uuid === gpu.uuid)

/** Returns the fault that the inventory or the latest reading reports. */
export const gpuFault = (node: Node, gpu: Gpu): Gpu['fault'] => gpu.fault ?? readingOf(node, gpu)?.fault

export function gpuState(node: Node, gpu: Gpu): GpuState {
  if (node.liveness === 'unreachable') return 'unknown'
  if (gpuFault(node, gpu)) return 'faulty'
  if (gpu.mig_mode) return 'cut'
  if (node.gpus_held.some(({ uuid }) => uuid === gpu.uuid)) return 'held'
  if (node.gpus_pooled?.includes(gpu.uuid) === false) return 'faulty'
  const { processes, utilization_percent, memory_used } = readingOf(node, gpu) ?? {}
  // Without the driver's process list, guess from the load.
  const isForeign = processes
    ? processes.some(({ blocking }) => blocking)
    : (utilization_percent ?? 0) > 10 || (memory_used ?? 0) > 0.1 * (gpu.memory ?? Infinity)
  return isForeign ? 'foreign' : 'free'
}

/** GPUs of one node and model that have the same use. */
export interface GpuGroup {
  /** `cordoned`: unused, but the node accepts no tasks. */
  readonly state: Exclude<GpuState, 'cut'> | 'cordoned'
  readonly model: string
  readonly gpus: readonly Gpu[]
  /** One of the tasks that hold the GPUs. */
  readonly task?: string
  readonly holder?: GpuHolder | undefined
  /** The host accounts of external processes, as far as they are known. */
  readonly users?: readonly string[]
  readonly fault?: Gpu['fault']
}

/** Groups a node's GPUs, with the free ones first. A shared GPU is in the group of each workload that uses it. */
export function gpuGroups(node: Node): GpuGroup[] {
  const all = (node.inventory?.gpus ?? []).filter(({ mig_mode }) => !mig_mode)
  const uses = all.flatMap((gpu) => usesOf(node, gpu).map((use) => ({ gpu, use })))
  const groups = Map.groupBy(uses, ({ gpu, use: { task: _, holder, ...rest } }) =>
    // The tasks of one job start within moments of each other.
    JSON.stringify([modelOf(gpu), rest, { ...holder, ends_at: holder?.ends_at?.slice(0, 16) }]),
  )
  return [...groups.values()]
    .map((some) => {
      const { gpu, use } = some[0]!
      return { ...use, model: modelOf(gpu), gpus: [...new Set(some.map((one) => one.gpu))] }
    })
    .sort((a, b) => Number(b.state === 'free') - Number(a.state === 'free'))
}

function usesOf(node: Node, gpu: Gpu): Omit<GpuGroup, 'model' | 'gpus'>[] {
  const state = gpuState(node, gpu) as GpuGroup['state']
  if (state === 'held')
    return node.gpus_held
      .filter(({ uuid }) => uuid === gpu.uuid)
      .map(({ task, holder }) => ({ state, task, holder }))
  if (state === 'faulty') return [{ state, fault: gpuFault(node, gpu) }]
  if (state !== 'foreign')
    return [{ state: state === 'free' && (node.cordon || node.unhealthy_since) ? 'cordoned' : state }]
  const processes = readingOf(node, gpu)?.processes ?? []
  return [{ state, users: [...new Set(processes.flatMap(({ blocking, user }) => (blocking && user) || []))] }]
}

const modelOf = ({ model, mig }: Gpu) =>
  model.replace(/^(NVIDIA|AMD) (GeForce )?/, '') + (mig ? ` ${mig.profile}` : '')

/** Formats GPU indexes as ranges, such as `0-2,5`. MIG instances have the index of their GPU. */
export function gpuRanges(gpus: readonly Gpu[]): string {
  const all = new Set(gpus.map(({ index }) => index).sort((a, b) => a - b))
  const ends = [...all].filter((index) => !all.has(index + 1))
  return [...all]
    .filter((index) => !all.has(index - 1))
    .map((first, at) => (first === ends[at] ? first : `${first}-${ends[at]}`))
    .join(',')
}

/** A GPU is idle up to this utilization, because drivers report some load for an open context. */
export const idlePercent = 2
