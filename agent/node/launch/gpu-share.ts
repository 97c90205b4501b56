import { gpuFraction } from '../../../contract/serving/memory.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { gpusOf } from '../attempt/gpu-errors.ts'
import type { Launch } from '../attempt/runtime.ts'

/** The frameworks' limits do not count CUDA's context, nor the kernels of cuBLAS and cuDNN. */
const contextBytes = 1024 ** 3

export async function withGpuShare(
  launch: Launch,
  { task }: Attempt,
  { cluster }: RunnerContext,
): Promise<Launch> {
  const bytes = task.gpu?.share
  const total = gpusOf(cluster.state(), task).gpus?.[0]?.memory
  if (!bytes || !total) return launch
  // A server that is given its fraction, such as vLLM, plans its memory with that one.
  const limitsItself = launch.command.some((word) => word.includes('{gpu_fraction}'))
  const fraction = limitsItself ? undefined : gpuFraction(bytes, total, contextBytes)
  return { ...launch, gpuShare: { bytes, fraction } }
}
