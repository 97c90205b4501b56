// Explains the messages with which a program says that it cannot use a GPU.
// Sources: torch/cuda/__init__.py and c10/cuda/CUDAFunctions.cpp of PyTorch, and CUDA's cudaGetErrorString.
import type { Gpu } from '../../../contract/index.ts'
import { bestTorchFor, torchReleases, torchRequirement } from '../../../contract/kernels/torch-releases.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { State, TaskRow } from '../../state/state.ts'

export interface TaskGpus {
  readonly hasGpu: boolean
  /** The task's GPUs, as far as they are known. Those on a compute cluster are not. */
  readonly gpus?: readonly Gpu[]
  readonly isArm?: boolean
  readonly hasShare?: boolean
}

export function gpusOf(state: Pick<State, 'nodes'>, task: TaskRow): TaskGpus {
  const inventory = state.nodes.get(task.node ?? '')?.inventory
  return {
    hasGpu: task.gpus.length > 0 || task.resources.gpu > 0,
    gpus: inventory?.gpus.filter(({ uuid }) => task.gpus.includes(uuid)) ?? [],
    isArm: inventory?.arch === 'arm64',
    hasShare: !!task.gpu?.share,
  }
}

const oldDriver = /NVIDIA driver on your system is too old|driver version is insufficient/
const newPtx = /PTX was compiled with an unsupported toolchain/
const noKernel = /no kernel image is available|is not compatible with the current PyTorch installation/
/** PyTorch also prints this for capabilities such as 8.7 and 12.1, on which it works (pytorch/pytorch#172629). */
const unsupported = /which is of (?:cuda capability|compute capability \(CC\)) (?:[3-7]\.\d|\d\d?\.0)/
const cpuBuild = /Torch not compiled with CUDA enabled/
const noDevice = /No CUDA GPUs are available|Found no NVIDIA driver on your system/
const profiler = /ERR_NVGPUCTRPERM|CUPTI_ERROR_INSUFFICIENT_PRIVILEGES/
const anyError = new RegExp(
  [oldDriver, newPtx, noKernel, unsupported, cpuBuild, noDevice, profiler]
    .map(({ source }) => source)
    .join('|'),
)

/** Whether `gpuErrorCause` may know a line. This is one pass over the text, so it suits every line of a log. */
export const isGpuError = (line: string): boolean => anyError.test(line)

/** Returns the cause of a line's GPU error with its remedy, or undefined if it has none. Never quotes the line. */
export function gpuErrorCause(line: string, { hasGpu, gpus = [], isArm }: TaskGpus): Message | undefined {
  if (!isGpuError(line)) return undefined
  if (!hasGpu) return message('hint.no_gpu')
  if (profiler.test(line)) return message('gpu_use.profiler')
  const [first] = gpus
  if (first?.vendor === 'amd') return message('gpu_use.amd')
  if (cpuBuild.test(line)) return message('gpu_use.cpu_build')
  if (noDevice.test(line)) return message('gpu_use.hidden')
  const isKnown = !isArm && gpus.every(({ cuda }) => cuda)
  const best = isKnown ? bestTorchFor(gpus) : undefined
  const gpu = first?.model ?? 'GPU'
  if (newPtx.test(line)) return message('hint.old_driver')
  if (oldDriver.test(line))
    return best?.below && first?.driver
      ? message('gpu_use.old_driver', { gpu, driver: first.driver, pin: torchRequirement(best) })
      : message('hint.old_driver')
  if (!best || !first?.compute_capability) return message('gpu_use.architecture', { gpu, pin: null })
  // The installed release may be too old, and an upper limit alone would keep it.
  const oldest = best.below && torchReleases[torchReleases.indexOf(best) + 1]?.below
  return message('gpu_use.architecture', {
    gpu,
    pin: torchRequirement(best) + (oldest ? `,>=${oldest}` : ''),
  })
}
