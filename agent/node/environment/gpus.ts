import { isDeviceVariable } from '../../../contract/index.ts'

/** Returns the GPU selection variables in a workload's environment. They are ignored, with a note in the task's log. */
export function deviceVariables(env: Readonly<Record<string, string>>): string[] {
  return Object.keys(env).filter(isDeviceVariable)
}

export function withoutDeviceVariables(env: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !isDeviceVariable(name)))
}

export type Vendor = 'nvidia' | 'amd'

/** Returns the variables that expose exactly the task's own GPUs, and none of the other vendor. */
export function visibleDevices(gpus: readonly string[], vendor: Vendor): Record<string, string> {
  const [nvidia, amd] = vendor === 'nvidia' ? [gpus.join(','), ''] : ['', gpus.join(',')]
  return {
    NVIDIA_VISIBLE_DEVICES: nvidia || 'void',
    CUDA_VISIBLE_DEVICES: nvidia,
    ROCR_VISIBLE_DEVICES: amd,
    // Counts within what ROCR_VISIBLE_DEVICES lets through, so it hides devices only when there are none.
    ...(amd ? {} : { HIP_VISIBLE_DEVICES: '' }),
  }
}
