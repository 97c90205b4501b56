// test/interop/large-models/estimates.test.ts compares the sizes themselves with llama.cpp's.
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { ProblemError } from '../../../contract/index.ts'
import { admin, World } from '../../api/testing/world.ts'
import { configLayout, textConfigOf } from '../model/inspect/config-layout.ts'
import type { ModelProfile } from '../model/inspect/profile.ts'
import { equip, planFor } from './testing/planner.ts'

const MiB = 1024 ** 2
const GiB = 1024 ** 3
const card = 24_564
const llama = {
  hidden_size: 4096,
  intermediate_size: 14_336,
  num_attention_heads: 32,
  num_key_value_heads: 8,
  num_hidden_layers: 32,
  vocab_size: 128_256,
}

const directory = (gib: number, config: object = {}): ModelProfile => ({
  file: null,
  task: 'chat',
  architecture: 'LlamaForCausalLM',
  context: 131_072,
  bytes: gib * GiB,
  layout: configLayout(textConfigOf({ ...llama, ...config })),
})

/** Returns a model with 1 GiB of embeddings, and `gib` in one tensor of each of its 32 layers. */
function gguf(gib: number, tensor = 'ffn_up', config: object = {}): ModelProfile {
  const tensors = new Map(
    Array.from({ length: 32 }, (_, at) => [`blk.${at}.${tensor}.weight`, (gib * GiB) / 32]),
  )
  tensors.set('token_embd.weight', GiB / 2).set('output.weight', GiB / 2)
  return { ...directory(gib + 1, config), file: 'm.gguf', tensors }
}
const experts = gguf(60, 'ffn_up_exps')

let world: World
beforeEach(async () => {
  world = await World.create(1)
  equip(world, Array<number>(8).fill(card))
})
afterEach(() => world.close())

const plan = (profile: ModelProfile, resources = 'cpu=4', line = '') =>
  planFor(world, profile, { resources, args: line.split(' ').filter(Boolean) })

function refusal(...args: Parameters<typeof plan>): string {
  try {
    return `accepted with ${plan(...args).context} tokens`
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    return `${error.errors?.[0]?.message ?? error.message} ${error.hint}`
  }
}

test('says that a vision model without its projector serves only text', () => {
  expect(plan({ ...gguf(1), lacksProjector: true }).notes).toContain('Only text is served')
})

describe('a GGUF model on GPUs', () => {
  test('reserves host memory only for the token embeddings, and forbids llama.cpp to move layers there', () => {
    expect(plan(gguf(39), 'gpu=2')).toMatchObject({
      host: { weights: GiB / 2, kv_cache: 0 },
      gpu: { weights: 20 * GiB },
      role: { env: { LLAMA_ARG_FIT: 'off' } },
    })
  })

  test('accepts the options of several hints, each pasted with its "--"', () => {
    const { command } = plan(gguf(4), 'gpu=1', '-- -ngl 9 -- -ctk q8_0').role
    expect(command).toEqual(plan(gguf(4), 'gpu=1', '-ngl 9 -ctk q8_0').role.command)
  })

  test('shortens the context instead of refusing the model, and says so', () => {
    expect(plan(gguf(21.9), 'gpu=1').notes).toMatch(/context to 2048 of the model's 131072 tokens.*q8_0/)
    expect(refusal(gguf(21.9), 'gpu=1', '-c 8192')).toContain('Set a shorter context')
  })

  test.each([
    ['--gpu-layers', 1, gguf(39)],
    ['--n-cpu-moe', 1, experts],
    ['--n-cpu-moe', 2, experts],
  ])('suggests a value of %s with which the model fits %i GPUs', (option, gpus, model) => {
    const line = /`-- (.*)`/.exec(refusal(model, `gpu=${gpus}`))?.[1]
    expect(line).toContain(option)
    const { host, gpu, context, role } = plan(model, `gpu=${gpus}`, line)
    expect(context).toBeGreaterThanOrEqual(8192)
    expect(gpu?.weights).toBeGreaterThan(20 * GiB)
    expect(host?.weights).toBeGreaterThanOrEqual(model.bytes - gpus * 22 * GiB)
    expect(role.resources.memory).toBeGreaterThan(host?.weights ?? 0)
  })

  test('gives more layers to the GPU whose experts are in host memory', () => {
    expect(plan(experts, 'gpu=2', '-ncmoe 16 -c 4096').role.env['LLAMA_ARG_TENSOR_SPLIT']).toBe('24,9')
  })

  test.each([
    ['--cpu-moe', 60.5, 0],
    ['-ot blk\\.[0-7]\\.=CUDA0 -ot exps=CPU', 45.5, 0],
    ['-cmoe --no-kv-offload', 60.5, 1],
    ['-ngl 9', 45.5, 0.75],
    ['--fit on', 61, 1],
  ])('with %s, has %d GiB of weights and %d GiB of KV cache in host memory', (line, weights, cache) => {
    expect(plan(experts, 'gpu=1', `-c 8192 ${line}`).host).toMatchObject({
      weights: weights * GiB,
      kv_cache: cache * GiB,
    })
  })

  test.each(['(((.*)*)*)*!', `${'(?:|||)'.repeat(20)}!`])(
    'is not stalled by the tensor pattern %s',
    (pattern) => {
      expect(plan(gguf(4), 'gpu=1', `-ot ${pattern}=CPU`).host?.weights).toBe(GiB / 2)
    },
  )

  test.each(['(a{99}){99}', '('])('refuses the tensor pattern %s', (pattern) => {
    expect(refusal(experts, 'gpu=1', `-ot ${pattern}=CPU`)).toContain('invalid, or takes too long')
  })

  test('lets llama.cpp place the layers if --gpu-memory overrides the estimate', () => {
    const { host, role, notes } = plan(gguf(39), 'gpu.memory=20Gi')
    expect([host?.weights, role.env['LLAMA_ARG_FIT']]).toEqual([40 * GiB, 'on'])
    expect(notes).toContain('in host memory')
  })

  test('stays within a share of a GPU', () => {
    expect(plan(gguf(4), 'gpu.share=8Gi').context).toBe(17_408)
    expect(refusal(gguf(8), 'gpu.share=8Gi')).toMatch(/only 8 GiB is requested.*--gpu-layers/)
  })

  test('counts a projector, and the factor that an admin has set', () => {
    world.log.propose({ type: 'runtime.put', name: 'llama.cpp', change: { memory_factor: 2 } }, admin)
    expect(plan({ ...gguf(4), projector: { file: 'mmproj.gguf', bytes: GiB } }, 'gpu=1').gpu?.weights).toBe(
      10 * GiB,
    )
  })

  test('reserves host memory for a GPU that has none of its own', () => {
    equip(world, [null])
    expect(plan(gguf(39), 'gpu=1').host?.weights).toBe(40 * GiB)
  })
})

describe('a large model without GPUs', () => {
  test('says how many GPUs of one node would hold the model', () => {
    expect(plan(gguf(1)).notes).toBe('')
    expect(plan(gguf(39)).notes).toContain('2 GPUs (RTX, 24 GiB) would hold it: use --gpu 2.')
    expect(refusal(gguf(376))).toContain('About 17 GPUs of 24 GiB would hold it, but no node has that many.')
    equip(world, [card, 49_140], 32)
    expect(refusal(directory(39))).toContain('1 GPU (RTX, 48 GiB) would hold it')
  })

  test('reads the weights from disk if --memory is below them, unless they are not mapped', () => {
    const { role, notes } = plan(gguf(39), 'memory=16Gi')
    expect(role.env).toMatchObject({ LLAMA_ARG_REPACK: '0', LLAMA_ARG_CACHE_RAM: '0' })
    expect(notes).toMatch(/--memory is 16 GiB, but the estimate.*prompt cache is off/)
    expect(refusal(gguf(39), 'memory=16Gi', '--no-mmap')).toContain('only 16 GiB is requested')
  })
})

describe('the prompt cache', () => {
  const cacheOf = ({ role }: ReturnType<typeof plan>) => Number(role.env['LLAMA_ARG_CACHE_RAM']) * MiB

  test("uses the memory that comes with all of a node's GPUs", () => {
    equip(world, [card, card], 16)
    expect(cacheOf(plan(gguf(4), 'gpu=2'))).toBe(8 * GiB)
  })

  test.each(['cpu=4', 'memory=8Gi', 'gpu=1', 'gpu=1,memory=3Gi'])(
    'is on and within the limit with %s',
    (resources) => {
      const planned = plan(gguf(4), resources)
      const { weights = 0, kv_cache = 0, overhead = 0 } = planned.host ?? {}
      expect(cacheOf(planned)).toBeGreaterThanOrEqual(GiB)
      expect(weights + kv_cache + overhead + cacheOf(planned)).toBeLessThanOrEqual(
        planned.role.resources.memory,
      )
    },
  )

  // https://github.com/ggml-org/llama.cpp/issues/20509
  test('leaves room for the two prompts that an older build holds whatever its limit', () => {
    const args = ['-c', '8192', '--cache-ram', '100']
    expect(planFor(world, gguf(4), { args }).host?.prompt_cache).toBe(100 * MiB)
    expect(
      planFor(world, gguf(4), { args, environment: { image: 'llama:b9222' } }).host?.prompt_cache,
    ).toBeGreaterThan(2 * GiB)
  })

  // https://github.com/ggml-org/llama.cpp/issues/21690
  test('has only as many checkpoints of sliding windows as fit', () => {
    const model = gguf(4, 'ffn_up', { model_type: 'gemma2', sliding_window: 4096 })
    const countWith = (memory: string) =>
      plan(model, `gpu=1,memory=${memory}`).role.env['LLAMA_ARG_CTX_CHECKPOINTS']
    expect(['2Gi', '3Gi', '4Gi'].map(countWith)).toEqual(['0', '1', '2'])
  })
})

describe('a Hugging Face model on GPUs', () => {
  // https://github.com/vllm-project/vllm/issues/21695
  const grouped = { intermediate_size: 29_568, quantization_config: { group_size: 128 } }
  test.each([
    [3, '', 1, 3, {}],
    [4, '', 4, 1, {}],
    [6, '', 2, 3, {}],
    [7, '', 1, 7, { num_attention_heads: 28, num_key_value_heads: 4 }],
    [8, '', 4, 2, { num_attention_heads: 28, num_key_value_heads: 4 }],
    [5, '', 1, 5, { num_attention_heads: 40, num_key_value_heads: 10, intermediate_size: 17_920 }],
    [2, '', 1, 2, grouped],
    [4, '-tp=2', 2, 2, {}],
    [4, '--pipeline-parallel-size 2', 2, 2, {}],
    [6, '--data_parallel_size 3', 2, 1, {}],
  ])('splits %i GPUs with the arguments "%s" into %i × %i', (gpus, args, tensor, stages, config) => {
    const line = plan(directory(15, config), `gpu=${gpus}`, args).role.command.join(' ')
    const sizeOf = (kind: string) => Number(new RegExp(`--${kind}-parallel-size (\\d)`).exec(line)?.[1] ?? 1)
    expect([sizeOf('tensor'), sizeOf('pipeline')]).toEqual([tensor, stages])
  })

  test('lists the valid counts for an architecture without pipeline parallelism', () => {
    expect(refusal({ ...directory(1), task: 'embedding', architecture: 'BertModel' }, 'gpu=3')).toContain(
      'one of: 1, 2, 4, 8.',
    )
  })

  test.each(['vllm', 'transformers'])('reserves no host memory for the weights with %s', (runtime) => {
    expect(planFor(world, directory(15), { runtime, resources: 'gpu=1' }).host?.weights).toBe(0)
  })

  test("follows vLLM's memory fraction and quantization", () => {
    expect(refusal(directory(21), 'gpu=1')).toContain('accepted')
    expect(refusal(directory(21), 'gpu=1', '--gpu-memory-utilization 0.9')).toContain('use --gpu 2')
    expect(refusal(directory(30), 'gpu=1', '--quantization fp8')).toContain('accepted')
  })

  test('limits a runtime on a shared GPU to its share', () => {
    equip(world, [card, 48 * 1024])
    const { command, env } = plan(directory(4), 'gpu.share=12.5Gi').role
    expect(command.join(' ')).toContain('--gpu-memory-utilization {gpu_fraction}')
    expect(env['MODEL_GPU_FRACTION']).toBe('{gpu_fraction}')
  })

  test.each([
    [{ text_config: { sliding_window: 1024, layer_types: ['sliding_attention', 'linear_attention'] } }, 964],
    [{ sliding_window: 1024, use_sliding_window: false }, 1024],
    [{ kv_lora_rank: 512, qk_rope_head_dim: 64 }, 288],
    [{ num_kv_shared_layers: 16 }, 512],
  ])('with the config %j, has a KV cache of %i MiB', (config, mib) => {
    const source = { runtime: 'transformers', resources: 'gpu=1', env: { MODEL_CONTEXT: '8192' } }
    expect(planFor(world, directory(4, config), source).gpu?.kv_cache).toBe(mib * MiB)
  })
})

test('ignores a fraction where an option takes a count, so that sizing ends with finite figures', () => {
  const tiny = `.${'0'.repeat(310)}1`
  expect(plan(gguf(4), 'gpu=1', `-c 8192 -np ${tiny}`).context).toBe(8192)
  for (const option of ['-dp .000000001', `-dp ${tiny}`, `-tp ${tiny}`, `--gpu-memory-utilization ${tiny}`])
    expect(plan(directory(4), 'gpu=1', option).gpu).toEqual(plan(directory(4), 'gpu=1').gpu)
})
