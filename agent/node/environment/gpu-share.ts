import type { Launch } from '../attempt/runtime.ts'

/**
 * Returns the variables that keep PyTorch, JAX and TensorFlow within a share of a GPU. `given` holds the variables of the
 * user and the image.
 */
export function shareEnvironment(
  { gpuShare }: Pick<Launch, 'gpuShare'>,
  given: Readonly<Record<string, string>>,
): Record<string, string> {
  if (!gpuShare?.fraction) return {}
  // JAX refuses to start if both names are set, and scripts usually set the older one.
  const ofJax =
    'XLA_CLIENT_MEM_FRACTION' in given ? 'XLA_CLIENT_MEM_FRACTION' : 'XLA_PYTHON_CLIENT_MEM_FRACTION'
  return {
    SUBMARINE_GPU_FRACTION: gpuShare.fraction,
    [ofJax]: gpuShare.fraction,
    // Otherwise each process takes the whole share at its start, such as each notebook of a session.
    XLA_PYTHON_CLIENT_PREALLOCATE: 'false',
    TF_FORCE_GPU_ALLOW_GROWTH: 'true',
  }
}
