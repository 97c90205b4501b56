// The options of llama-server that change its use of memory: https://github.com/ggml-org/llama.cpp/tree/master/tools/server
import { runInNewContext } from 'node:vm'
import { RE2JS, RE2JSException } from 're2js'
import type { RoleSpec } from '../../../../contract/index.ts'
import { numberIn, optionIn, valuesIn } from './arguments.ts'

/** The bits of a value in the KV cache, with its part of a block's scale. */
const cacheBits = new Map(
  Object.entries({ f32: 32, q8_0: 8.5, q5_1: 6, q5_0: 5.5, q4_1: 5, q4_0: 4.5, iq4_nl: 4.5 }),
)
/** One pattern takes about 10 ms for the 1,800 tensors of a large mixture of experts. */
const patternTimeoutMs = 150
const maxPatternLength = 1000

export type LlamaOptions = ReturnType<typeof llamaOptionsOf>

const switchOf = (text: string | undefined) =>
  text === undefined ? undefined : !/^(0|off|false|disabled)$/.test(text)

export function llamaOptionsOf(role: RoleSpec) {
  const text = (names: string, variable: string) => optionIn(role, names, `LLAMA_ARG_${variable}`)
  const count = (names: string, variable: string) => numberIn(text(names, variable))
  const flag = (on: string, off: string, variable: string) => {
    if (on && valuesIn(role, on).length) return true
    if ((off && valuesIn(role, off).length) || `LLAMA_ARG_NO_${variable}` in role.env) return false
    return switchOf(role.env[`LLAMA_ARG_${variable}`])
  }
  const parallel = count('-np --parallel', 'N_PARALLEL')
  const isUnified = flag('-kvu --kv-unified', '-no-kvu --no-kv-unified', 'KV_UNIFIED')
  return {
    context: count('-c --ctx-size', 'CTX_SIZE') ?? numberIn(role.env['MODEL_CONTEXT']),
    slots: parallel || 4,
    /** The number of separate KV caches among which the context is divided. */
    streams: (!isUnified && parallel) || 1,
    batch: Math.min(count('-ub --ubatch-size', 'UBATCH') || 512, count('-b --batch-size', 'BATCH') || 2048),
    keyBytes: (cacheBits.get(text('-ctk --cache-type-k', 'CACHE_TYPE_K') ?? '') ?? 16) / 8,
    valueBytes: (cacheBits.get(text('-ctv --cache-type-v', 'CACHE_TYPE_V') ?? '') ?? 16) / 8,
    hasWindows: !flag('--swa-full', '', 'SWA_FULL'),
    hasFlashAttention: switchOf(text('-fa --flash-attn', 'FLASH_ATTN')) ?? true,
    gpuLayers: count('-ngl --gpu-layers --n-gpu-layers', 'N_GPU_LAYERS') ?? Infinity,
    /** The number of layers whose experts stay in host memory. */
    hostExperts: flag('-cmoe --cpu-moe', '', 'CPU_MOE')
      ? Infinity
      : (count('-ncmoe --n-cpu-moe', 'N_CPU_MOE') ?? 0),
    isCacheOnGpu: flag('-kvo --kv-offload', '-nkvo --no-kv-offload', 'KV_OFFLOAD') ?? true,
    isProjectorOnGpu: flag('--mmproj-offload', '--no-mmproj-offload', 'MMPROJ_OFFLOAD') ?? true,
    isMapped:
      (flag('--mmap', '--no-mmap', 'MMAP') ?? true) &&
      /^(auto|mmap)$/.test(text('-lm --load-mode', 'LOAD_MODE') ?? 'auto'),
    splitMode: text('-sm --split-mode', 'SPLIT_MODE') ?? 'layer',
    /** Whether llama.cpp decides at its start which weights stay in host memory. */
    fitsItself: switchOf(text('-fit --fit', 'FIT')) ?? false,
    cacheMiB: text('-cram --cache-ram', 'CACHE_RAM'),
    checkpoints: count('-ctxcp --ctx-checkpoints --swa-checkpoints', 'CTX_CHECKPOINTS'),
  }
}

/** Returns the tensors that --override-tensor keeps in host memory, or undefined if a pattern is invalid or too slow. */
export function overriddenTensors(role: RoleSpec, names: readonly string[]): Set<string> | undefined {
  const rules = [role.env['LLAMA_ARG_OVERRIDE_TENSOR'] ?? '', ...valuesIn(role, '-ot --override-tensor')]
    .flatMap((list) => (list ? list.split(',') : []))
    .map((rule) => rule.split('='))
  if (!rules.length) return new Set()
  if (rules.some(([pattern = '']) => pattern.length > maxPatternLength)) return undefined
  const match = () => {
    // V8 can take hours to compile a short pattern, and no timeout interrupts that. Enabling its linear-time engine
    // at run time crashes Node.js 26 on arm64.
    const compiled = rules.map(([pattern = '', buffer]) => ({ pattern: RE2JS.compile(pattern), buffer }))
    const onHost = compiled.filter(({ buffer }) => buffer === 'CPU')
    // The first filter spares most tensors the patterns of the GPUs.
    return names
      .filter((name) => onHost.some(({ pattern }) => pattern.test(name)))
      .filter((name) => compiled.find(({ pattern }) => pattern.test(name))?.buffer === 'CPU')
  }
  // On a busy host, a timeout alone does not show that the patterns are slow.
  for (const start = process.threadCpuUsage(); process.threadCpuUsage(start).user < patternTimeoutMs * 1000;)
    try {
      return new Set(runInNewContext('match()', { match }, { timeout: patternTimeoutMs }) as string[])
    } catch (error) {
      if (error instanceof RE2JSException) break
    }
  return undefined
}
