// The GPUs and drivers that PyTorch's wheels on PyPI support, on x64. `npm run test:interop -- gpu-facts` compares this
// table with the index. No real GPU has confirmed it.
// Sources: the wheels' requirements for CUDA, and TORCH_CUDA_ARCH_LIST in .ci/manywheel/build_cuda.sh of pytorch/pytorch.
import { canRunCuda, type CudaCode, type CudaGpu } from '../cluster/cuda.ts'

/** Consecutive releases that support the same GPUs. `program` and `cuda` are those of the last one. */
export interface TorchReleases extends CudaCode {
  /** The first later release, so that `torch<BELOW` selects these. The newest releases have none. */
  readonly below?: string
  /** Constraints for the compiled packages that do not declare their `torch`. The source is torchcodec's README. */
  readonly companions?: readonly string[]
}

const machineCode = (...capabilities: number[]) => capabilities.map((one) => `sm_${one}`)

/** Newest first. */
// prettier-ignore
export const torchReleases: readonly TorchReleases[] = [
  { program: 'torch 2.16', cuda: '13.2', architectures: machineCode(75, 80, 86, 90, 100, 120) },
  { program: 'torch 2.10', cuda: '12.8', architectures: machineCode(70, 75, 80, 86, 90, 100, 120), below: '2.11',
    companions: ['torchaudio<2.11', 'torchcodec<0.11'] },
  { program: 'torch 2.7', cuda: '12.6', architectures: machineCode(50, 60, 70, 75, 80, 86, 90), below: '2.8',
    companions: ['torchaudio<2.8', 'torchcodec<0.6'] },
]

/** Returns the newest releases among those that run on the most of these GPUs, or undefined if none runs on any. */
export function bestTorchFor(gpus: readonly CudaGpu[]): TorchReleases | undefined {
  const counts = torchReleases.map((releases) => gpus.filter((gpu) => canRunCuda(gpu, releases)).length)
  const most = Math.max(...counts)
  return most ? torchReleases[counts.indexOf(most)] : undefined
}

/**
 * Returns the requirement that selects these releases, such as `torch<2.11`. It excludes older releases only if it has to
 * move a project away from one. `current` is that project's program, such as "torch 2.2.1".
 */
export function torchRequirement(releases: TorchReleases, current?: string): string {
  const first = torchReleases[torchReleases.indexOf(releases) + 1]?.below
  if (!releases.below) return `torch>=${first}`
  const isOlder = first && current && current.localeCompare(`torch ${first}`, 'en', { numeric: true }) < 0
  return `torch${isOlder ? `>=${first},` : ''}<${releases.below}`
}
