import type { Message } from '../messages/catalog.ts'
import { message } from '../messages/cluster.ts'
import { type CudaCode, cudaMisfit, firstDriverFor } from './cuda.ts'
import type { Gpu } from './nodes.ts'

/** Returns why a GPU cannot run the code, with the driver that would. Returns undefined if it can. */
export function whyCannotRun(gpu: Gpu, code: CudaCode): Message | undefined {
  const misfit = cudaMisfit(gpu, code)
  const { model, driver = '', compute_capability: capability = '' } = gpu
  if (misfit?.cause === 'vendor') return message('sizing.needs_rocm', { model })
  if (misfit?.cause !== 'driver') return misfit && message('sizing.unsupported_gpu', { model, capability })
  return message('sizing.old_driver', { model, driver, needed: firstDriverFor(misfit.cuda) ?? 0 })
}
