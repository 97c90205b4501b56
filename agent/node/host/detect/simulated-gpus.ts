import type { Vendor } from './gpus.ts'

/** Returns GPUs for the demo, which the scheduler allocates like real ones. They have no device and no measurements. */
export function simulatedGpus(node: string, count: number): Vendor {
  const readings = Array.from({ length: count }, (_, index) => {
    const uuid = `GPU-simulated-${node}-${index}`
    return {
      gpu: { uuid, index, vendor: 'nvidia' as const, model: 'Simulated GPU', memory: null },
      usage: { uuid, utilization_percent: null, memory_used: null, temperature_c: null, power_w: null },
      processes: [],
    }
  })
  return () => Promise.resolve({ readings, lost: new Map() })
}
