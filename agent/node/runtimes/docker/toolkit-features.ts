// Requests to NVIDIA's toolkit that only some hosts support. On the others they fail the start, so each is tried first.
import type { Gpu } from '../../../../contract/index.ts'
import type { Launch } from '../../attempt/runtime.ts'
import type { GpuMethod } from './gpu-request.ts'

type Variables = Record<string, string>

export interface ToolkitFeatures {
  /** The hook adds the libraries for video, EGL and Vulkan on request. With CDI, every container has them. */
  readonly libraries: boolean
  /** The driver can limit a container's GPU memory. */
  readonly memoryLimit: boolean
}

const capabilitiesName = 'NVIDIA_DRIVER_CAPABILITIES'
/** `all` includes `display`, which fails on a server without /dev/nvidia-modeset. */
const capabilities = ['compute', 'utility', 'video', 'graphics']
const firstLimitingDriver = 615

const limitOf = (bytes: number): Variables => ({
  NVIDIA_GPU_MEMORY_REQUEST: '0',
  NVIDIA_GPU_MEMORY_LIMIT: String(Math.floor(bytes / 1024 ** 2)),
})

/** `starts` returns whether a container with this GPU starts with these variables. */
export async function tryFeatures(
  method: GpuMethod,
  { shared, mig, driver = '' }: Gpu,
  starts: (env: Variables) => Promise<boolean>,
): Promise<ToolkitFeatures> {
  const mayLimit = !!shared && !mig && Number.parseInt(driver) >= firstLimitingDriver
  return {
    libraries: method !== 'cdi' && (await starts({ [capabilitiesName]: capabilities.join() })),
    memoryLimit: mayLimit && (await starts(limitOf(1024 ** 3))),
  }
}

/** Returns the variables with which a task uses the host's features. CUDA's images ask only for `compute,utility`. */
export function toolkitVariables(
  features: ToolkitFeatures | undefined,
  { env, gpuShare }: Pick<Launch, 'env' | 'gpuShare'>,
  image: Readonly<Variables> = {},
): Variables {
  const ofImage = image[capabilitiesName]?.split(',').filter(Boolean) ?? []
  const isChosen = capabilitiesName in env || ofImage.includes('all')
  const wanted = [...new Set([...capabilities, ...ofImage])].join()
  return {
    ...(features?.libraries && !isChosen && { [capabilitiesName]: wanted }),
    ...(features?.memoryLimit && gpuShare && limitOf(gpuShare.bytes)),
  }
}
