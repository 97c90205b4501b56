// The official vLLM package checks our lists and arguments. Its inference needs a GPU, and is not run.
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { admin } from '../../../agent/api/testing/world.ts'
import { toolParsers } from '../../../agent/kinds/endpoint/model-options.ts'
import { replicaSpec } from '../../../agent/kinds/endpoint/rules/replica-spec.ts'
import { builtInRuntimes } from '../../../agent/kinds/endpoint/rules/runtime-catalog.ts'
import { equip } from '../../../agent/kinds/endpoint/testing/planner.ts'
import { Simulation } from '../../../agent/kinds/endpoint/testing/simulation.ts'
import supported from '../../../agent/kinds/model/inspect/supported.json' with { type: 'json' }
import { addVersion, contentOfUpload } from '../../../agent/kinds/model/register.ts'
import { presets } from '../../../contract/kernels/presets.ts'
import { gpuFraction } from '../../../contract/serving/memory.ts'
import { downloadUv } from '../../../resources/agent-package/uv.ts'
import { commands } from '../../setup/needs.ts'
import { reasoningSamples } from '../large-models/reasoning-samples.ts'
import { exec } from '../serving/cluster.ts'
import { downloadFiles, smolRepository } from '../serving/programs.ts'

const version = /:v(.*)/.exec(builtInRuntimes.get('vllm')?.image ?? '')?.[1]
const transformers = /transformers\[serving\]==([\d.]+)/.exec(JSON.stringify(presets.transformers))?.[1]
const packages = [`vllm==${version}`, `transformers==${transformers}`]
const environment = path.join(
  import.meta.dirname,
  '../../../node_modules/.cache/vllm',
  `${version}-${transformers}`,
)
const python = path.join(environment, 'bin/python')

/** The packages take 9 GB. */
async function install(): Promise<void> {
  const marker = path.join(environment, 'requirements.txt')
  if (existsSync(marker)) return
  const { program: uv } = await downloadUv()
  await exec('python3', ['-m', 'venv', '--clear', '--without-pip', environment])
  await exec(uv, ['pip', 'install', '--quiet', '--python', python, ...packages])
  await writeFile(marker, packages.join('\n'))
}

const run = (script: string, ...args: string[]) =>
  exec(python, [path.join(import.meta.dirname, script), ...args], {
    env: { ...process.env, VLLM_TARGET_DEVICE: 'cpu', HF_HUB_OFFLINE: '1', VLLM_NO_USAGE_STATS: '1' },
  })

const tokenizer = ['config.json', 'tokenizer.json', 'tokenizer_config.json']
const repositories = {
  chat: [smolRepository, tokenizer],
  completion: ['openai-community/gpt2', tokenizer],
  embedding: [
    'sentence-transformers/all-MiniLM-L6-v2',
    [...tokenizer, 'modules.json', '1_Pooling/config.json'],
  ],
  reranking: ['cross-encoder/ms-marco-MiniLM-L6-v2', tokenizer],
} as const
/** A class and a `model_type` for each entry of `toolParsers`. */
const families: Record<string, readonly [string, string]> = {
  openai: ['GptOssForCausalLM', 'gpt_oss'],
  glm45: ['Glm4MoeForCausalLM', 'glm4_moe'],
  glm47: ['Glm4MoeLiteForCausalLM', 'glm4_moe_lite'],
  gemma4: ['Gemma4ForConditionalGeneration', 'gemma4'],
  kimi_k2: ['KimiK25ForConditionalGeneration', 'kimi_k25'],
  llama4_pythonic: ['Llama4ForConditionalGeneration', 'llama4'],
  llama3_json: ['LlamaForCausalLM', 'llama'],
  mistral: ['MistralForCausalLM', 'mistral'],
  granite: ['GraniteForCausalLM', 'granite'],
  granite4: ['GraniteMoeHybridForCausalLM', 'granitemoehybrid'],
  qwen3_coder: ['Qwen3MoeForCausalLM', 'qwen3_moe'],
  hermes: ['Qwen3ForCausalLM', 'qwen3'],
}

/** The sizes of Llama 3.1 8B, Phi-4 and SmolLM2, each with a number of GPUs and its expected split. */
const llama = {
  hidden_size: 4096,
  num_attention_heads: 32,
  num_key_value_heads: 8,
  intermediate_size: 14_336,
  vocab_size: 128_256,
}
const phi = {
  hidden_size: 5120,
  num_attention_heads: 40,
  num_key_value_heads: 10,
  intermediate_size: 17_920,
  vocab_size: 100_352,
}
const smol = {
  hidden_size: 576,
  num_attention_heads: 9,
  num_key_value_heads: 3,
  intermediate_size: 1536,
  vocab_size: 49_152,
}
const splits = [
  ['llama-3', 3, [1, 3], llama],
  ['smol-3', 3, [3, 1], smol],
  ['phi-4', 4, [2, 2], phi],
  ['phi-5', 5, [1, 5], phi],
  ['llama-6', 6, [2, 3], llama],
  ['llama-7', 7, [1, 7], llama],
] as const

describe('the official vLLM package', { ...commands('python3'), timeout: 600_000 }, () => {
  let directory: string
  let sim: Simulation
  let results: Record<string, object>

  /** Returns the command of a model's replica on a GPU, with its mounts replaced by directories of this machine. */
  async function commandOf(
    name: string,
    files: Record<string, string>,
    fields: object = {},
  ): Promise<string[]> {
    const deps = sim.world.deps()
    const upload = sim.world.uploadTree({ 'model.safetensors': 'weights', ...files })
    await addVersion(deps, admin, name, await contentOfUpload(deps, admin, upload))
    await sim.serve(name, {
      command: undefined,
      environment: undefined,
      model: name,
      resources: 'gpu=1',
      ...fields,
    })
    const row = sim.row(name)
    const [command = []] = row.status.revisions.map((one) => replicaSpec(row, one).roles['server']?.command)
    const values = {
      '/model': path.join(directory, name),
      '/base-model': path.join(directory, 'chat'),
      '{gpu_fraction}': gpuFraction(6.5 * 2 ** 30, 24 * 2 ** 30),
      '{port}': '8000',
      '{host}': '0.0.0.0',
    }
    return command.map((word) => word.replace(/\/(base-)?model$|\{\w+\}/, (key) => values[key as '/model']))
  }

  beforeAll(async () => {
    await install()
    directory = await mkdtemp(path.join(os.tmpdir(), 'vllm-'))
    sim = await Simulation.create(1)
    equip(sim.world, Array<number>(8).fill(24_564))
    const lines: Record<string, string[]> = {}
    for (const [task, [repository, names]] of Object.entries(repositories)) {
      await downloadFiles(repository, names, path.join(directory, task))
      const read = async (name: string) =>
        [name, await readFile(path.join(directory, task, name), 'utf8')] as const
      lines[task] = await commandOf(task, Object.fromEntries(await Promise.all(names.map(read))))
    }
    for (const [, marker, parser] of toolParsers) {
      const [architecture, model_type] = families[parser] ?? []
      const config = JSON.stringify({ architectures: [architecture], model_type })
      const files = { 'config.json': config, 'tokenizer.json': '{}', 'chat_template.jinja': marker }
      lines[parser] = await commandOf(parser, files, { trust_remote_code: true })
    }
    for (const [name, model_type, template, output] of reasoningSamples) {
      const config = JSON.stringify({ architectures: ['LlamaForCausalLM'], model_type, vision_config: {} })
      const files = { 'config.json': config, 'tokenizer.json': '{}', 'chat_template.jinja': template }
      lines[name] = await commandOf(name, files)
      await mkdir(path.join(directory, name))
      await writeFile(path.join(directory, name, 'sample.json'), JSON.stringify({ template, output }))
    }
    const addLlama = async (name: string, sizes: object, fields: object) => {
      const config = JSON.stringify({
        architectures: ['LlamaForCausalLM'],
        model_type: 'llama',
        num_hidden_layers: 32,
        ...sizes,
      })
      await mkdir(path.join(directory, name))
      await writeFile(path.join(directory, name, 'config.json'), config)
      lines[name] = await commandOf(name, { 'config.json': config, 'tokenizer.json': '{}' }, fields)
    }
    for (const [name, gpus, , sizes] of splits) await addLlama(name, sizes, { resources: `gpu=${gpus}` })
    await addLlama('forced', llama, { resources: 'gpu=3', args: ['-tp', '3'] })
    await addLlama('shared', llama, { resources: 'gpu.share=6.5Gi' })
    const lora = JSON.stringify({ peft_type: 'LORA', r: 48, lora_alpha: 16, target_modules: ['q_proj'] })
    await mkdir(path.join(directory, 'lora'))
    await writeFile(path.join(directory, 'lora/adapter_config.json'), lora)
    lines['lora'] = await commandOf('lora', { 'adapter_config.json': lora }, { base_model: 'chat' })
    const [input = '', output = ''] = ['commands.json', 'results.json'].map((name) =>
      path.join(directory, name),
    )
    await writeFile(input, JSON.stringify(lines))
    await run('vllm_arguments.py', input, output)
    results = JSON.parse(await readFile(output, 'utf8')) as typeof results
  }, 30 * 60_000)
  afterAll(() => rm(directory, { recursive: true, force: true }))

  it('supports what supported.json lists (run supported.py to update that file)', async () => {
    const file = path.join(directory, 'supported.json')
    await run('supported.py', file)
    expect(JSON.parse(await readFile(file, 'utf8'))).toEqual(supported)
  })

  it.each([
    ['chat', 'generate'],
    ['completion', 'generate'],
    ['embedding', 'pooling'],
    ['reranking', 'pooling'],
  ])('accepts the arguments for a %s model, and chooses the runner %s', (task, runner) => {
    const context = sim.view(task).context_tokens ?? (expect.any(Number) as number)
    expect(results[task]).toMatchObject({
      runner,
      context,
      names: [task, `admin/${task}`],
      remote_code: false,
      parser: null,
    })
  })

  it.each(splits)('accepts the split of %s over %i GPUs as %j', (name, _, split) => {
    expect(results[name]).toMatchObject({ split })
  })

  // https://github.com/vllm-project/vllm/issues/596
  it("rejects the user's own split if it does not divide the heads", () => {
    expect(results['forced']).toMatchObject({ error: expect.stringContaining('must be divisible') })
  })

  it('accepts the fraction of a shared GPU', () => {
    expect(results['shared']).toMatchObject({ fraction: 0.25 })
  })

  it.each(toolParsers.map(([, , parser]) => parser))('accepts the tool-call parser %s', (parser) => {
    expect(results[parser]).toMatchObject({ parser, remote_code: true })
  })

  it.each(reasoningSamples)(
    'separates the reasoning of %s from its answer',
    (name, _type, _template, output) => {
      const parts = [output.includes('Hmm.') ? 'Hmm.' : '', 'Paris.']
      expect(results[name]).toMatchObject({ whole: parts, streamed: parts })
    },
  )

  it("fetches no URL for a vision model's caller", () => {
    expect(results['gemma-4']).toMatchObject({ url_error: expect.stringContaining('send-a-data-url') })
  })

  // https://github.com/vllm-project/vllm/issues/2847
  it("accepts a LoRA adapter above its default rank, under the endpoint's names", () => {
    expect(results['lora']).toMatchObject({
      architecture: 'LlamaForCausalLM',
      names: ['lora:base'],
      adapters: ['lora', 'admin/lora'],
    })
  })
})
