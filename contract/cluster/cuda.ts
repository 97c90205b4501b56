// Which GPUs can run compiled CUDA code. Sources: https://docs.nvidia.com/deploy/cuda-compatibility/ for drivers, and
// "Binary Compatibility" and "PTX Compatibility" in https://docs.nvidia.com/cuda/cuda-c-programming-guide/ for GPUs.
import { z } from 'zod'
import type { Gpu } from './nodes.ts'

export const CudaCode = z.object({
  program: z
    .string()
    .regex(/^[ -~]{1,100}$/)
    .describe('The program that has the code, such as "torch 2.10.0".'),
  cuda: z
    .string()
    .regex(/^\d{1,2}\.\d{1,2}$/)
    .describe('The CUDA version that it was built with.'),
  architectures: z
    .array(z.string().regex(/^(sm|compute)_\d{2,3}[af]?$/))
    .max(64)
    .describe('Its machine code (sm_86) and PTX (compute_86), as nvcc names them. Empty if unknown.'),
})
export type CudaCode = z.infer<typeof CudaCode>

export type CudaGpu = Pick<Gpu, 'vendor' | 'cuda' | 'compute_capability'>

/** The GPU is not NVIDIA's, is too old or too new for the code, or its driver does not support CUDA `cuda`. */
export type CudaMisfit =
  { readonly cause: 'vendor' | 'architecture' } | { readonly cause: 'driver'; readonly cuda: string }

/** The first Linux driver branch for each CUDA version, from the release notes of the CUDA Toolkit. */
// prettier-ignore
const firstDrivers: Readonly<Record<string, number>> = {
  '11.0': 450,
  '12.0': 525, '12.1': 530, '12.2': 535, '12.3': 545, '12.4': 550, '12.5': 555, '12.6': 560, '12.8': 570, '12.9': 575,
  '13.0': 580, '13.1': 590, '13.2': 595,
}

/** Returns the oldest driver branch that supports a CUDA version such as "12.8", if it is known. */
export const firstDriverFor = (cuda: string): number | undefined => firstDrivers[cuda]

/** Returns a version such as "12.8" as a number that sorts correctly. */
function ordinalOf(version: string): number {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  return 100 * major + minor
}

/** Returns why a GPU cannot run the code, or undefined if it can. An unknown fact is never a reason. */
export function cudaMisfit(gpu: CudaGpu, { cuda, architectures }: CudaCode): CudaMisfit | undefined {
  if (gpu.vendor !== 'nvidia') return { cause: 'vendor' }
  const capability = gpu.compute_capability
  const usable = architectures.filter((name) => !capability || runsOn(name, capability))
  if (architectures.length && !usable.length) return { cause: 'architecture' }
  // Machine code runs on every driver of its major version. The driver compiles PTX, so it must know the minor version.
  const needsPtx = usable.length > 0 && usable.every((name) => name.startsWith('compute_'))
  const needed = needsPtx ? cuda : `${Number.parseInt(cuda, 10)}.0`
  return gpu.cuda && ordinalOf(gpu.cuda) < ordinalOf(needed) ? { cause: 'driver', cuda: needed } : undefined
}

export const canRunCuda = (gpu: CudaGpu, code: CudaCode): boolean => !cudaMisfit(gpu, code)

/** Code with the suffix `a` runs on one architecture only, and code with `f` on one major version. */
function runsOn(architecture: string, capability: string): boolean {
  const [, form, major, minor, suffix] = /^(sm|compute)_(\d+)(\d)([af]?)$/.exec(architecture) ?? []
  const newerBy = ordinalOf(capability) - ordinalOf(`${major}.${minor}`)
  if (suffix === 'a') return newerBy === 0
  const isPortable = form === 'compute' && !suffix
  return newerBy >= 0 && (isPortable || capability.startsWith(`${major}.`))
}

/** Whether a task's variables turn off every check of its GPUs. NVIDIA's container toolkit reads the same variable. */
export const skipsCudaChecks = (env: Readonly<Record<string, string>>): boolean =>
  /^(1|t|T|true|True|TRUE)$/.test(env['NVIDIA_DISABLE_REQUIRE'] ?? '')
