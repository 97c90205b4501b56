import { createHash } from 'node:crypto'
import type { Launch } from '../attempt/runtime.ts'

/**
 * Returns the variables that put compiled kernels into the user's `cache`. These compilers ignore XDG_CACHE_HOME. `given`
 * holds the variables of the user and the image, which stay.
 */
export function compileCaches(
  { image, kernels, gpus, gang }: Pick<Launch, 'image' | 'kernels' | 'gpus' | 'gang'>,
  cache: string,
  given: Readonly<Record<string, string>>,
): Record<string, string> {
  // Triton and Inductor store shared libraries, which may not load with another Python or C library.
  const software = createHash('sha256').update(JSON.stringify([image, kernels?.names]))
  const directory = `${cache}/compiled/${software.digest('hex').slice(0, 16)}`
  const variables = {
    TORCHINDUCTOR_CACHE_DIR: `${directory}/inductor`,
    ...(gpus.length && {
      TRITON_CACHE_DIR: `${directory}/triton`,
      CUDA_CACHE_PATH: `${cache}/compiled/cuda`,
      // In a gang, only the first process writes, and JAX needs a directory that all nodes share.
      ...(!gang && { JAX_COMPILATION_CACHE_DIR: `${cache}/compiled/jax` }),
    }),
  }
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !(name in given)))
}
