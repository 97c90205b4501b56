import { z } from 'zod'
import type { Gpu } from '../cluster/nodes.ts'
import { formatBytes } from '../grammar/bytes.ts'

const MemoryUse = z
  .object({
    weights: z.number(),
    kv_cache: z.number(),
    prompt_cache: z.number().describe('The most that saved conversations and their checkpoints can take.'),
    overhead: z.number().describe('The server, the driver and their buffers.'),
  })
  .meta({ id: 'MemoryUse' })
export type MemoryUse = z.output<typeof MemoryUse>

/** The estimated memory of a replica, in bytes. */
export const MemoryEstimate = z.object({
  host: MemoryUse,
  gpu: MemoryUse.optional().describe('The use of the fullest GPU.'),
})
export type MemoryEstimate = z.output<typeof MemoryEstimate>

export const totalBytes = (use: MemoryUse): number =>
  use.weights + use.kv_cache + use.prompt_cache + use.overhead

const partNames = {
  weights: 'weights',
  kv_cache: 'KV cache',
  prompt_cache: 'prompt cache',
  overhead: 'overhead',
}

/** Returns a text such as `18 GiB weights + 4 GiB KV cache + 1.3 GiB overhead`. */
export const memoryText = (use: MemoryUse, names = partNames): string =>
  MemoryUse.keyof()
    .options.flatMap((part) => (use[part] ? `${formatBytes(use[part])} ${names[part]}` : []))
    .join(' + ')

/**
 * Returns the fraction of a GPU's memory that a program may allocate within a share. Its limit does not count the driver's
 * context. All sizes are in bytes.
 */
export function gpuFraction(
  share: number | undefined,
  total: number | undefined,
  contextBytes = 512 * 1024 ** 2,
): string {
  if (!share || !total) return '1'
  return String(Math.max(1, Math.floor((1000 * Math.max(share / 2, share - contextBytes)) / total)) / 1000)
}

/** Whether a GPU uses the host's memory. Other GPUs can lack a size too. These capabilities are Orin, Thor and GB10. */
export const hasUnifiedMemory = ({ memory, compute_capability = '' }: Gpu): boolean =>
  memory === null && ['8.7', '11.0', '12.1'].includes(compute_capability)

/** The bytes that vLLM's own processes need of a replica's memory. */
export const vllmHostBytes = 6 * 1024 ** 3

/** Returns the fraction of a host's unified memory that vLLM may allocate within a request. Both sizes are in bytes. */
export const unifiedFraction = (request: number, total: number | undefined): string =>
  gpuFraction(Math.max(request / 2, request - vllmHostBytes), total)
