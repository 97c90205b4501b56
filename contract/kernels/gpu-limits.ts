// The limits that keep packages to those that a set of GPUs can run. Package builds and `mirror add` share them.
import type { CudaGpu } from '../cluster/cuda.ts'
import { type TorchReleases, torchRequirement } from './torch-releases.ts'

/** conda-forge's packages for this version run on Maxwell to Blackwell. CUDA 13 needs Turing. */
export const lastCuda12 = '12.9'

/** Returns the pip constraints that select these releases, with that of `torch` first. The newest releases need none. */
export const torchLimits = (releases: TorchReleases | undefined): string[] =>
  releases?.below ? [torchRequirement(releases), ...(releases.companions ?? [])] : []

/** Returns the newest CUDA version that the drivers of all these GPUs support, if one is known. */
export const oldestCuda = (gpus: readonly CudaGpu[]): string | undefined =>
  gpus.flatMap(({ cuda }) => cuda ?? []).sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))[0]

/** Returns a GPU that is too old for the conda packages that a solver would choose for drivers with CUDA `cuda`. */
export function tooOldForConda<Gpu extends CudaGpu>(
  gpus: readonly Gpu[],
  cuda: string | undefined,
  conda: readonly string[],
): Gpu | undefined {
  // A pin such as cuda-version=13 or pytorch=*=cuda130* would have no solution under the limit.
  const asksForNewer = conda.some((line) => /\bcuda(?:[a-z-]{0,20}[ =>]{1,3})?1[3-9]/.test(line))
  if (!conda.length || asksForNewer || !cuda || Number.parseInt(cuda, 10) < 13) return undefined
  return gpus.find(({ compute_capability }) => Number(compute_capability) < 7.5)
}
