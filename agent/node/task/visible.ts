import { isDeviceVariable } from '../../../contract/index.ts'

/** What a workload's environment says of devices: it does not count, and that is noted in the task's log. */
export function deviceVariables(env: Readonly<Record<string, string>>): string[] {
  return Object.keys(env).filter(isDeviceVariable)
}

export function withoutDeviceVariables(env: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !isDeviceVariable(name)))
}

export type Vendor = 'nvidia' | 'amd'

/**
 * What a task sees of the host's GPUs: exactly its own, and none when it has none. Each vendor's programs look at
 * their own variable, and the other vendor's are told that there is nothing.
 */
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
