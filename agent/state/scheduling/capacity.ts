import type { Gpu, GpuNeed, Resources } from '../../../contract/index.ts'
import type { NodeRow, TaskRow } from '../state.ts'

export const nothing: Resources = { cpu: 0, memory: 0, gpu: 0, disk: 0 }

export function add(a: Resources, b: Resources): Resources {
  // Thousandths of a core add up exactly as integers, never as binary fractions.
  const cpu = (Math.round(a.cpu * 1000) + Math.round(b.cpu * 1000)) / 1000
  return { cpu, memory: a.memory + b.memory, gpu: a.gpu + b.gpu, disk: a.disk + b.disk }
}

/**
 * Returns the resources of `requested` that do not fit into `free`. `free` may be negative; a request of zero always fits.
 */
export function lacking(requested: Resources, free: Resources): (keyof Resources)[] {
  return (['cpu', 'memory', 'gpu', 'disk'] as const).filter(
    (kind) => requested[kind] > Math.max(0, free[kind]),
  )
}

export function subtract(a: Resources, b: Resources): Resources {
  const cpu = (Math.round(a.cpu * 1000) - Math.round(b.cpu * 1000)) / 1000
  return { cpu, memory: a.memory - b.memory, gpu: a.gpu - b.gpu, disk: a.disk - b.disk }
}

/** The free resources and devices of a node. */
export interface Free {
  /** `gpu` counts the unallocated devices. */
  readonly resources: Resources
  /** The UUIDs of the unallocated devices, including shareable ones. */
  readonly gpus: readonly string[]
  /** The free bytes of each shared device that is not held exclusively. */
  readonly shares: ReadonlyMap<string, number>
}

/** The fields of a task that decide which devices it may use. */
export type Asking = Pick<TaskRow, 'resources' | 'gpu'>

export function freeOf(node: NodeRow, occupants: readonly TaskRow[]): Free {
  const held = new Set(occupants.flatMap((task) => task.gpus))
  const gpus = node.gpus.filter((uuid) => !held.has(uuid))
  const used = occupants.reduce((sum, task) => add(sum, task.resources), nothing)
  const { cpu, memory, disk } = subtract(node.allocatable ?? nothing, used)
  return { resources: { cpu, memory, disk, gpu: gpus.length }, gpus, shares: sharesOf(node, occupants) }
}

function sharesOf(node: NodeRow, occupants: readonly TaskRow[]): Map<string, number> {
  const left = new Map<string, number>()
  const mayShare = (gpu: Gpu) => gpu.shared === true && node.gpus.includes(gpu.uuid)
  for (const { uuid, memory } of node.inventory?.gpus.filter(mayShare) ?? []) left.set(uuid, memory ?? 0)
  for (const { gpus, gpu } of occupants)
    for (const uuid of gpus) {
      const before = left.get(uuid)
      if (before === undefined) continue
      if (gpu?.share === undefined) left.delete(uuid)
      else left.set(uuid, before - gpu.share)
    }
  return left
}

/** Returns the resources that a task holds exclusively. A GPU share counts as no GPU. */
export function asked({ resources, gpu }: Asking): Resources {
  return gpu?.share === undefined ? resources : { ...resources, gpu: 0 }
}

/** Returns the UUIDs of the devices that a task could use now, in the node's order. */
export function devicesFor(node: NodeRow, { gpu: need = {} }: Asking, free: Free): string[] {
  const { share } = need
  const open = share === undefined ? free.gpus : [...free.shares.keys()]
  const known = new Map(node.inventory?.gpus.map((gpu) => [gpu.uuid, gpu]))
  return open.filter((uuid) => {
    const kind = isKind(known.get(uuid), need)
    return kind && (share === undefined || (free.shares.get(uuid) ?? 0) >= share)
  })
}

/** Returns whether a device is of the requested kind, free or not. A MIG slice matches only requests for slices. */
export function isKind(gpu: Gpu | undefined, need: GpuNeed): boolean {
  if (!gpu) return Object.values(need).every((requested) => requested === undefined)
  if (gpu.mig?.profile !== need.mig) return false
  if (need.share !== undefined && !gpu.shared) return false
  if (need.memory !== undefined && (gpu.memory === null || gpu.memory < need.memory)) return false
  return need.model === undefined || gpu.model.toLowerCase().includes(need.model.toLowerCase())
}

/** Returns what is free on a node after a task takes the given devices. */
export function without(free: Free, task: Asking, gpus: readonly string[]): Free {
  const { cpu, memory, disk } = subtract(free.resources, task.resources)
  const left = free.gpus.filter((uuid) => !gpus.includes(uuid))
  const shares = new Map(free.shares)
  for (const uuid of gpus) {
    const before = shares.get(uuid)
    if (before === undefined) continue
    if (task.gpu?.share === undefined) shares.delete(uuid)
    else shares.set(uuid, before - task.gpu.share)
  }
  const gpu = free.resources.gpu - (free.gpus.length - left.length)
  return { resources: { cpu, memory, disk, gpu }, gpus: left, shares }
}
