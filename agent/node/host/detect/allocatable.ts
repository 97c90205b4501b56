import type { Inventory, Resources } from '../../../../contract/index.ts'
import { isGpu } from './gpu-watch.ts'

/** The part of a host that an admin assigned to an agent, when several agents share the host. */
export interface Share {
  readonly cpu?: number
  readonly memory?: number
  readonly gpus?: readonly string[]
}

export interface Allocatable {
  readonly resources: Resources
  /** The UUIDs of the allocatable GPUs. Faulty GPUs are excluded, and MIG slices replace their parent. */
  readonly gpus: readonly string[]
}

const reservedMemory = 2 * 1024 ** 3
const reservedCpu = 0.5

/**
 * Returns the resources that tasks may use: the detected ones minus a reserve, or the explicit share. It never exceeds
 * what was detected.
 */
export function allocatable(inventory: Inventory, share: Share = {}): Allocatable {
  const gpus = inventory.gpus
    .filter((gpu) => !gpu.fault && !gpu.mig_mode)
    .filter((gpu) => !share.gpus || share.gpus.some((given) => isGpu(given, gpu)))
    .map((gpu) => gpu.uuid)
  return {
    gpus,
    resources: {
      cpu: Math.min(share.cpu ?? withoutReserve(inventory.cpu.cores, reservedCpu), inventory.cpu.cores),
      memory: Math.floor(
        Math.min(
          share.memory ?? withoutReserve(inventory.memory, Math.max(reservedMemory, inventory.memory * 0.05)),
          inventory.memory,
        ),
      ),
      gpu: gpus.length,
      disk: Math.floor(inventory.disk.total * 0.9),
    },
  }
}

/** A small host keeps at least half for its tasks. */
function withoutReserve(total: number, reserve: number): number {
  return total - Math.min(reserve, total / 2)
}
