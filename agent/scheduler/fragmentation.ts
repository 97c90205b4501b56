import type { CapacityView } from './capacity-view.ts'
import { type Device, type NodeCapacity, shareLeft } from './node-capacity.ts'
import type { Shape } from './shape.ts'

/**
 * Returns how much free GPU capacity, in GPUs, a task makes unusable on a node. The result is negative if the task
 * fills a gap. Minimizing it is fragmentation gradient descent (Weng et al., USENIX ATC 2023), with a fixed task mix.
 */
export function addedFragmentation(view: CapacityView, shape: Shape, nodeCap: NodeCapacity): number {
  const { cpu, memory, devices } = nodeCap
  const share = shape.need?.share
  let taken = share ? 0 : shape.gpu
  let added = 0
  if (share) {
    const fullest = view.devicesFor(shape, nodeCap).free.sort((a, b) => shareLeft(a) - shareLeft(b))
    for (const device of fullest.slice(0, Math.max(1, shape.gpu))) {
      const part = share / (device.gpu?.memory ?? share)
      taken += part
      added += unusable(freePart(device) - part) - unusable(freePart(device))
    }
  }
  const free = devices.reduce((sum, device) => sum + (device.blocked ? 0 : freePart(device)), 0)
  const after = stranded(nodeCap, free - taken, cpu - shape.cpu, memory - shape.memory)
  return added + after - stranded(nodeCap, free, cpu, memory)
}

const freePart = (device: Device): number =>
  device.occupants ? shareLeft(device) / (device.gpu?.memory || 1) : 1

/** Weights the free part of a GPU by the tasks that cannot use it. Half need a whole GPU, and half a share of any size. */
const unusable = (free: number): number => (free < 1 ? free * (1 - free / 2) : 0)

/** Returns how many free GPUs lack their proportion of the node's CPUs or memory. */
function stranded({ row, devices }: NodeCapacity, gpus: number, cpu: number, memory: number): number {
  if (!row.allocatable) return 0
  const left = Math.min(cpu / (row.allocatable.cpu * 1000), memory / row.allocatable.memory)
  return Math.max(0, gpus - devices.length * left)
}
