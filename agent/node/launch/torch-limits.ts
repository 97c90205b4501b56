import { canRunCuda } from '../../../contract/index.ts'
import { torchLimits } from '../../../contract/kernels/gpu-limits.ts'
import { bestTorchFor } from '../../../contract/kernels/torch-releases.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { gpusOf } from '../attempt/gpu-errors.ts'
import type { Launch } from '../attempt/runtime.ts'

/**
 * Tells container/hooks/submarine_torch.py which PyTorch `pip install` should prefer. A session's packages outlive it, so
 * they should suit the whole cluster, unless that rules out the task's own GPUs.
 */
export async function withTorchLimits(
  launch: Launch,
  { task, workload }: Attempt,
  { cluster }: RunnerContext,
): Promise<Launch> {
  const state = cluster.state()
  const { gpus: own = [], isArm } = gpusOf(state, task)
  // A build has limits of its own. On Arm, only the newest releases on PyPI have CUDA.
  if (workload.build || workload.spec.cluster || isArm) return launch
  const all = [...state.nodes.values()].flatMap(({ inventory }) =>
    inventory?.arch === 'x64' ? inventory.gpus : [],
  )
  const ofCluster = bestTorchFor(all)
  const limits = torchLimits(
    ofCluster && own.every((gpu) => canRunCuda(gpu, ofCluster)) ? ofCluster : bestTorchFor(own),
  )
  return limits.length
    ? { ...launch, env: { ...launch.env, SUBMARINE_TORCH_LIMITS: limits.join(' ') } }
    : launch
}
