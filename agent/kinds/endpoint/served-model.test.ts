import { beforeEach, describe, expect, test } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import type { ModelSource } from '../../../contract/kinds/model.ts'
import { admin } from '../../api/testing/world.ts'
import { revisionOf } from '../../state/resources/endpoints.ts'
import type { Revision } from '../../state/state.ts'
import { addVersion, contentOfUpload } from '../model/register.ts'
import { replicaSpec } from './rules/replica-spec.ts'
import { Simulation } from './testing/simulation.ts'

const GiB = 1024 ** 3
const [ana, ben] = ['ana', 'ben'].map((name): Actor => ({ kind: 'user', name, role: 'member' })) as [
  Actor,
  Actor,
]
type Files = Record<string, string | object>

// The sizes of Llama 3.1 8B, whose KV cache takes 128 KiB for each token.
const llama = {
  architectures: ['LlamaForCausalLM'],
  model_type: 'llama',
  hidden_size: 4096,
  num_attention_heads: 32,
  num_key_value_heads: 8,
  num_hidden_layers: 32,
  max_position_embeddings: 131_072,
}
const modelWith = (config: object, more: Files = {}): Files => ({
  'config.json': config,
  'model.safetensors': 'weights',
  'tokenizer_config.json': { chat_template: '{{ messages }}' },
  ...more,
})
const classifier = modelWith({ architectures: ['BertForSequenceClassification'], model_type: 'bert' })
const adapter = (fields: object = {}): Files => ({
  'adapter_config.json': { peft_type: 'LORA', r: 24, base_model_name_or_path: 'org/llama', ...fields },
  'adapter_model.safetensors': 'weights',
})
const below = (directory: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([name, content]) => [`${directory}/${name}`, content]))
const hub: ModelSource = { kind: 'hub', repository: 'org/llama', commit: 'c'.repeat(40), path: null }
const gpu = { resources: 'gpu=1' }

let sim: Simulation
beforeEach(async () => {
  sim = await Simulation.create(2)
  for (const name of ['ana', 'ben']) sim.world.addUser(name)
  for (const node of ['node-1', 'node-2'])
    sim.world.report(node, {
      default_image: null,
      runtimes: ['docker'],
      gpus: [{ uuid: node, index: 0, vendor: 'nvidia', model: 'L4', memory: 24 * GiB }],
      gpuIds: [node],
      allocatable: { cpu: 16, memory: 64 * GiB, gpu: 1, disk: 100 * GiB },
    })
})

async function register(name: string, files: Files, source?: ModelSource, actor = admin) {
  const texts = Object.entries(files).map(
    ([path, one]) => [path, typeof one === 'string' ? one : JSON.stringify(one)] as const,
  )
  const upload = sim.world.uploadTree(Object.fromEntries(texts))
  const content = await contentOfUpload(sim.world.deps(), admin, upload)
  await addVersion(
    sim.world.deps(),
    actor,
    name,
    { ...content, ...(source && { source }) },
    { aliases: ['best'] },
  )
}

const deploy = (fields: object = {}, actor = admin) =>
  sim.serve('chat', { command: undefined, environment: undefined, model: 'm@best', ...fields }, actor)

function replica() {
  const row = sim.row('chat')
  const revision = revisionOf(row, row.status.target)
  const spec = revision && replicaSpec(row, revision)
  const role = spec?.roles['server']
  return { ...role, runtime: revision?.template.runtime, models: spec?.models, line: role?.command.join(' ') }
}

async function serve(files: Files, fields: object = {}) {
  await register('m', files)
  await deploy(fields)
  return replica()
}

const refusalOf = (work: Promise<unknown>) =>
  work.then(
    () => 'accepted',
    ({ message, errors, hint }: { message: string; errors?: { message: string }[]; hint: string }) =>
      `${errors?.[0]?.message ?? message} ${hint}`,
  )

describe('the choice of a runtime for a Hugging Face model', () => {
  const bert = (name: string, more = {}) => ({ architectures: [name], model_type: 'bert', ...more })
  const modules = { 'modules.json': [{ path: '', type: 'sentence_transformers.models.Transformer' }] }
  test.each<[string, string, Files]>([
    ['chat', 'vllm', modelWith(llama)],
    ['completion', 'vllm', modelWith(llama, { 'tokenizer_config.json': {} })],
    ['chat', 'transformers', modelWith({ architectures: ['XGLMForCausalLM'], model_type: 'xglm' })],
    ['embedding', 'vllm', modelWith(bert('BertModel'), modules)],
    [
      'embedding',
      'transformers',
      modelWith({ architectures: ['MPNetForMaskedLM'], model_type: 'mpnet' }, modules),
    ],
    ['reranking', 'vllm', modelWith(bert('BertForSequenceClassification', { id2label: { 0: 'A' } }))],
    [
      'text-classification',
      'transformers',
      modelWith(bert('BertForSequenceClassification', { id2label: { 0: 'A' }, problem_type: 'regression' })),
    ],
    [
      'zero-shot-classification',
      'transformers',
      { ...classifier, 'README.md': '---\r\npipeline_tag: "zero-shot-classification"\r\n---' },
    ],
    [
      'transcription',
      'transformers',
      modelWith({ architectures: ['WhisperForConditionalGeneration'], model_type: 'whisper' }),
    ],
    [
      'image-classification',
      'transformers',
      { 'config.json': { pretrained_cfg: {} }, 'model.safetensors': 'w' },
    ],
  ])(
    'serves the task %s on a GPU with %s, and on CPUs with transformers (%#)',
    async (task, runtime, files) => {
      expect(await serve(files, gpu)).toMatchObject({ runtime, env: { MODEL_TASK: task } })
      expect((await serve(files)).runtime).toBe('transformers')
    },
  )

  const custom = modelWith(bert('JinaBertForMaskedLM', { auto_map: { AutoModel: 'modeling.JinaBertModel' } }))
  const awq = modelWith({ ...llama, quantization_config: { quant_method: 'awq' } })
  test.each<[RegExp, Files, object?]>([
    [
      /NewForCausalLM, which neither Transformers/,
      modelWith({ architectures: ['NewForCausalLM'], model_type: 'new' }),
    ],
    [/add --trust-remote-code/, custom],
    [/quantized with awq, which needs a GPU/, awq],
    [
      /task is unknown or not supported/,
      modelWith(
        { architectures: ['VitsModel'], model_type: 'vits' },
        { 'README.md': '---\npipeline_tag: text-to-speech\n---' },
      ),
    ],
    [/Diffusers/, { 'model_index.json': {}, ...below('unet', classifier) }],
    [/several models, such as a and b/, { ...below('a', classifier), ...below('b', classifier) }],
    [/config.json is not valid JSON/, { ...classifier, 'config.json': '['.repeat(100_000) }],
    [/which runtime vllm does not serve/, classifier, { runtime: 'vllm', ...gpu }],
    [/no tokenizer or processor.*--base-model/, { 'config.json': llama, 'model.safetensors': 'w' }],
    [/Omit --base-model/, { 'model.joblib': 'w' }, { base_model: 'm' }],
    [/can list only these packages/, { 'model.joblib': 'w', 'requirements-serving.txt': 'evil==1' }],
  ])('refuses a model with the message %s', async (message, files, fields) => {
    expect(await refusalOf(serve(files, fields))).toMatch(message)
  })

  test('passes --task and --trust-remote-code to the runtime', async () => {
    const { env } = await serve(custom, { task: 'embedding', trust_remote_code: true })
    expect(env).toMatchObject({ MODEL_TASK: 'embedding', MODEL_TRUST_REMOTE_CODE: '1' })
    expect(sim.view('chat')).toMatchObject({ model_task: 'embedding', protocols: ['openai'] })
    expect((await serve(awq, gpu)).line).not.toContain('--trust-remote-code')
  })

  test("takes the task from a runtime's own argument", async () => {
    const { env } = await serve(modelWith(llama), { ...gpu, args: ['--convert', 'embed'] })
    expect(env?.['MODEL_TASK']).toBe('embedding')
  })

  test('serves the last checkpoint of a directory, unless it has a final model', async () => {
    const checkpoints = { ...below('checkpoint-900', classifier), ...below('checkpoint-1000', classifier) }
    expect((await serve(checkpoints)).line).toContain('--model=/model/checkpoint-1000 ')
    expect((await serve({ ...checkpoints, ...below('out/final', classifier) })).line).toContain(
      '/model/out/final ',
    )
  })

  test("leaves optimizer state and other checkpoints out of a model's memory", async () => {
    const state = {
      'optimizer.pt': 'x'.repeat(5000),
      'pytorch_model.bin': 'copy',
      ...below('checkpoint-1', classifier),
    }
    await register('m', { ...classifier, ...state })
    sim.propose({ type: 'runtime.put', name: 'transformers', change: { memory_overhead: 100 * GiB } }, admin)
    expect(await refusalOf(deploy())).toContain('is 7 B and')
  })
})

describe('the context and resources of a language model', () => {
  test.each([
    [{}, 65_536, 10],
    [{ resources: 'memory=4Gi' }, 15_360, 4],
    [{ resources: 'memory=1Gi' }, 4096, 1],
    [{ env: { MODEL_CONTEXT: 131_072 } }, 131_072, 18],
  ])('with the options %j, has a context of %i tokens in %i GiB', async (fields, tokens, gib) => {
    const { env, resources } = await serve(modelWith(llama), fields)
    expect([env?.['MODEL_CONTEXT'], sim.view('chat').context_tokens]).toEqual([String(tokens), tokens])
    expect([Math.floor((resources?.memory ?? 0) / GiB), resources?.cpu]).toEqual([gib, 4])
  })

  test('refuses a context whose KV cache fits no GPU', async () => {
    const refusal = refusalOf(serve(modelWith(llama), { ...gpu, args: ['--max-model-len=262144'] }))
    expect(await refusal).toMatch(/34 GiB of GPU memory .* context of 262144 tokens/)
  })
})

test("installs the packages that a template's model lists, unless the user chooses an image", async () => {
  const files = { 'model/model.keras': 'w', 'model/requirements-serving.txt': 'keras==3.9.*\n' }
  expect(await serve(files)).toMatchObject({ runtime: 'python', kernels: [{}] })
  expect(replica().line).toContain('--model=/model/model/model.keras')
  expect(await serve(files, { environment: { image: 'own:1' } })).not.toHaveProperty('kernels')
})

describe('PEFT adapters', () => {
  test('mounts the base model of an adapter, and protects it from deletion', async () => {
    await register('base', modelWith(llama), hub)
    expect(await serve(adapter())).toMatchObject({
      env: { MODEL_TASK: 'chat', MODEL_BASE: '/base-model' },
      models: [{ model: 'admin/m@1' }, { model: 'admin/base@1', target: '/base-model' }],
    })
    expect(() => sim.propose({ type: 'resource.delete', kind: 'model', id: 'admin/base' }, admin)).toThrow(
      'in use by: endpoint',
    )
  })

  test('serves only plain LoRA adapters with vLLM', async () => {
    await register('base', modelWith(llama), hub)
    expect((await serve(adapter(), gpu)).line).toMatch(
      /^vllm serve \/base-model .* chat=\/model admin\/chat=\/model --max-lora-rank 32/,
    )
    expect((await serve(adapter({ modules_to_save: ['lm_head'] }), gpu)).runtime).toBe('transformers')
  })

  test("takes a base model from an admin's import, but never from another member's", async () => {
    const share = (actor: Actor, id: string) =>
      sim.propose(
        { type: 'resource.share', kind: 'model', id, sharing: { visibility: 'everyone', shares: [] } },
        actor,
      )
    await register('m', adapter(), undefined, ana)
    await register('base', modelWith(llama), hub, ben)
    share(ben, 'ben/base')
    await register('base', modelWith(llama), hub)
    expect(await refusalOf(deploy({}, ana))).toContain('its base model hf://org/llama is not in the registry')
    expect(await refusalOf(deploy({ base_model: 'admin/base' }, ana))).toContain('not found')
    share(admin, 'admin/base')
    expect((await deploy({}, ana)).revisions[0]?.base).toBe('admin/base@1')
    expect((await deploy({ base_model: 'ben/base' }, ana)).base_model).toBe('ben/base@1')
  })

  test('finds a base model that the training experiment mounted', async () => {
    await register('base', modelWith(llama))
    const lineage = { experiment: 'exp', name: 'sft', path: null, git: null, image: null, inputs: [] }
    const files = adapter({ base_model_name_or_path: '/models/base' })
    await register('m', files, { kind: 'experiment', ...lineage, models: ['admin/other@1', 'admin/base@1'] })
    expect((await deploy()).revisions[0]?.base).toBe('admin/base@1')
  })
})

describe('moving the alias of an inspected model', () => {
  test("gives another user's adapter no private base model, if it is unknown who chose the alias", async () => {
    await register('base', modelWith(llama), hub)
    await register('m', modelWith(llama), undefined, ben)
    await deploy({ model: 'ben/m@best' })
    // An old row has no such user.
    for (const { template } of sim.row('chat').status.revisions) Reflect.deleteProperty(template, 'alias_by')
    await register('m', adapter(), undefined, ben)
    await sim.service.follow('admin/chat')
    expect(sim.row('chat').status.revisions.at(-1)?.refused).toContain('cannot read its new base model')
  })

  async function moveTo(files: Files) {
    await register('m', files)
    await sim.service.follow('admin/chat')
    sim.run(10)
  }
  beforeEach(async () => {
    await serve(classifier, { environment: { image: 'own:1' } })
    sim.run(5)
  })

  test("keeps a retrained model's template, and replaces it for another task", async () => {
    sim.propose({ type: 'runtime.put', name: 'transformers', change: { env: { EDITED: '1' } } }, admin)
    await moveTo(below('checkpoint-5', classifier))
    expect(replica().line).toContain('/model/checkpoint-5 ')
    expect(replica().env).not.toHaveProperty('EDITED')
    await moveTo(modelWith(llama))
    expect(sim.view('chat')).toMatchObject({ stable_revision: 3, model_task: 'chat', protocols: ['openai'] })
  })

  test('keeps an old template, whose fingerprint covers other fields', async () => {
    const [first] = sim.row('chat').status.revisions as [Revision]
    const { estimate: _, ...template } = { ...first.template, fingerprint: 'of-0.3' }
    await register('m', below('checkpoint-4', classifier))
    const inspected = { from: 1, version: 2, template, file: 'checkpoint-4' }
    sim.propose({ type: 'endpoint.follow', id: 'admin/chat', inspected })
    await moveTo(below('checkpoint-5', classifier))
    expect(revisionOf(sim.row('chat'), 3)?.template).toEqual(template)
  })

  test('keeps the old revision serving if the new version cannot be served', async () => {
    await moveTo(adapter())
    expect(sim.serving('chat')).toEqual([1])
    expect(sim.view('chat').reason?.message).toMatch(
      /Revision 2 failed.*hf:\/\/org\/llama is not in the registry/,
    )
  })
})
