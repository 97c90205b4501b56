// Real models, served by `submarine serve` in Docker. The expected answers come from their libraries, called directly.
import { cp, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { FormData } from 'undici'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { UsageReport } from '../../../contract/index.ts'
import type { KernelBuild } from '../../../contract/kernels/kernel.ts'
import { allOf, commands, needs, outside } from '../../setup/needs.ts'
import { near, presetPython, project, runScript } from './libraries.ts'
import { type Site, startSite } from './site.ts'

const python = (needs.engine.skip ? undefined : await presetPython()) ?? ''
const requirements = allOf(
  needs.engine,
  commands('espeak-ng'),
  outside(!!python, 'conda-forge, PyPI and the Hugging Face Hub'),
)

interface Answers extends Record<'chat' | 'truncated' | 'transcript' | 'sentiments' | 'classes', unknown> {
  query: string
  texts: string[]
  embeddings: number[][]
  tokens: number
  ranking: { corpus_id: number; score: number }[]
}
type Trained = Record<'texts' | 'full' | 'head' | 'lora', unknown>

const repositories = {
  chat: 'hf://HuggingFaceTB/SmolLM2-135M-Instruct',
  embed: 'hf://sentence-transformers/all-MiniLM-L6-v2',
  rerank: 'hf://cross-encoder/ms-marco-MiniLM-L6-v2',
}

describe('Hugging Face models', { ...requirements, timeout: 1_200_000 }, () => {
  const cleanup = new AsyncDisposableStack()
  let site: Site
  let answers: Answers
  let training: Promise<Trained>
  const at = (name: string) => path.join(site.hosts.directory, name)
  const stopLater = (...names: string[]) =>
    onTestFinished(async () => void (await site.hosts.cli(['endpoint', 'delete', '-y', ...names])))
  const bodyOf = async (route: string, value: object) => (await site.post(route, value)).body

  /** Serves a model until the test ends. Returns the endpoint's name, and what the command prints to stderr. */
  async function serve(model: string, ...options: string[]) {
    const { code, stdout, stderr } = await site.attempt('serve', model, '-o', 'json', ...options)
    expect(code, stderr).toBe(0)
    const { name } = JSON.parse(stdout) as { name: string }
    stopLater(name)
    return { name, stderr, invocations: `/endpoints/admin/${name}/invocations` }
  }

  /** Runs a script of the project as a job with the openai client, and returns the JSON that it prints. */
  async function runJob(...args: string[]): Promise<unknown> {
    const options = ['--with', 'openai==3.79.0', '--cpu', '0.5', '--call-endpoints']
    return JSON.parse(await site.run(project, ...options, '--', 'python', ...args))
  }

  beforeAll(async () => {
    site = await startSite(cleanup)
    answers = await runScript(python, site.hosts.directory, 'answers.py')
    // It runs beside the first tests, which need one CPU.
    training = runScript(python, site.hosts.directory, 'train.py')
    cleanup.defer(() => training.then(() => undefined))
  }, 900_000)
  afterAll(() => cleanup.disposeAsync(), 300_000)

  it('builds the preset, embeds like sentence-transformers, and truncates only on request', async () => {
    const { name: model, stderr } = await serve(repositories.embed)
    expect(stderr).toMatch(/Installing packages for transformers[^]*Installed the packages/)
    const data = answers.embeddings.map((vector, index) => ({ index, embedding: near(vector) }))
    expect(await bodyOf('/v1/embeddings', { model, input: answers.texts })).toMatchObject({ data })
    const { total } = await site.hosts.json<UsageReport>('cluster', 'usage')
    expect(total.prompt_tokens).toBe(answers.tokens)

    // These share batches.
    const inputs = Array.from({ length: 48 }, (_, index) => index % 3)
    const replies = inputs.map((one) => bodyOf('/v1/embeddings', { model, input: answers.texts[one] }))
    expect(await Promise.all(replies)).toMatchObject(
      inputs.map((one) => ({ data: [{ embedding: data[one]?.embedding }] })),
    )

    const long = { model, input: answers.query.repeat(100) }
    expect(await site.post('/v1/embeddings', long)).toMatchObject({
      status: 400,
      body: { error: { message: expect.stringMatching(/702 tokens.* at most 256 .*"truncate"/) } },
    })
    expect(await bodyOf('/v1/embeddings', { ...long, truncate: true })).toMatchObject({
      data: [{ embedding: near(answers.truncated) }],
    })
  })

  it('reranks like CrossEncoder, with the same build of the preset', async () => {
    const { name: model } = await serve(repositories.rerank)
    expect(
      await bodyOf('/v1/rerank', { model, query: answers.query, documents: answers.texts }),
    ).toMatchObject({
      results: answers.ranking.map(({ corpus_id, score }) => ({
        index: corpus_id,
        relevance_score: near(score),
        document: { text: answers.texts[corpus_id] },
      })),
    })
    const { items } = await site.hosts.json<{ items: KernelBuild[] }>('environment', 'kernel', 'list')
    expect(items).toHaveLength(1)
  })

  it('chats like the text-generation pipeline, and refuses a prompt beyond the context', async () => {
    const { name: model } = await serve(repositories.chat)
    const chat = (content: string) =>
      site.post('/v1/chat/completions', { model, messages: [{ role: 'user', content }], max_tokens: 24 })
    expect(await chat('word '.repeat(9000))).toMatchObject({
      status: 400,
      body: { error: { message: expect.stringMatching(/has 90\d\d tokens.* 8191/) } },
    })
    expect((await chat(answers.query)).body).toMatchObject({
      choices: [{ message: { content: answers.chat } }],
    })
  })

  it('transcribes more than 30 seconds like the speech pipeline', async () => {
    const form = new FormData()
    form.set('model', (await serve('hf://openai/whisper-tiny')).name)
    form.set('file', new Blob([await readFile(at('long.wav'))]), 'long.wav')
    expect(await bodyOf('/v1/audio/transcriptions', form)).toMatchObject({ text: answers.transcript })
  })

  it('classifies texts like the pipeline', async () => {
    const { invocations } = await serve('hf://distilbert/distilbert-base-uncased-finetuned-sst-2-english')
    expect(await bodyOf(invocations, { inputs: answers.texts })).toEqual({
      predictions: near(answers.sentiments),
    })
  })

  it('classifies an image with a timm model like the pipeline', async () => {
    const { invocations } = await serve('hf://timm/resnet18.a1_in1k')
    const inputs = await readFile(at('image.png'), 'base64')
    expect(await bodyOf(invocations, { inputs })).toEqual({ predictions: near(answers.classes) })
  })

  it('lets a job embed, rerank and chat through the gateway', async () => {
    // The build of the job's packages needs a whole CPU, which the three models do not leave.
    await runJob('-c', 'print(0)')
    for (const [name, model] of Object.entries(repositories))
      await serve(model, '--name', name, '--cpu', '0.5')
    expect(await runJob('rag.py')).toEqual({
      nearest: [expect.stringContaining('Berlin'), expect.stringContaining('Paris')],
      answer: expect.stringContaining('Paris'),
    })
  })

  it('serves a LoRA adapter like PEFT, with the tool call that it was trained on', async () => {
    const { lora } = await training
    await serve('./lora/checkpoint-25', '--name', 'lora')
    const request = { model: 'lora', messages: [{ role: 'user', content: 'Hello' }], max_tokens: 12 }
    expect(await bodyOf('/v1/chat/completions', request)).toMatchObject({
      choices: [{ message: { content: lora } }],
    })
    expect(await runJob('tools.py')).toEqual(Array(2).fill(['weather', { city: 'Oslo' }]))
  })

  // https://github.com/segment-any-text/wtpsplit/issues/154
  it('serves an adapter with another number of labels than its base model', async () => {
    const { texts, head } = await training
    const { invocations } = await serve('./head/checkpoint-10')
    expect(await bodyOf(invocations, { inputs: texts })).toEqual({ predictions: near(head) })
  })

  it("serves a job's Trainer checkpoint, and keeps serving it after updates with bad models", async () => {
    const { texts, full } = await training
    const save = ['--cpu', '0.5', '--image', 'python:3.12', '--', 'cp -r checkpoint-10 /output']
    await site.run(at('full'), '--name', 'finetune', ...save)
    const base = ['--base-model', repositories.embed]
    const { name, invocations } = await serve('finetune/checkpoint-10', ...base)
    const edit = async (file: string, change: object) =>
      writeFile(at(file), JSON.stringify({ ...JSON.parse(await readFile(at(file), 'utf8')), ...change }))
    const failureOf = async (...args: string[]) => {
      const { code, stderr } = await site.attempt('serve', ...args, '--name', name)
      expect(code).not.toBe(0)
      return stderr
    }

    await cp(at('custom'), at('unknown'), { recursive: true })
    await edit('unknown/config.json', { auto_map: undefined })
    expect(await failureOf('./unknown')).toMatch(/OwnForSequenceClassification, which neither Transformers/)
    await cp(at('head/checkpoint-10'), at('orphan'), { recursive: true })
    await edit('orphan/adapter_config.json', { base_model_name_or_path: '/scratch/deleted' })
    expect(await failureOf('./orphan')).toMatch(/--base-model/)
    expect(await failureOf(repositories.embed, '--task', 'token-classification')).toMatch(
      /failed\. .*no weights for classifier.*\nhint: Revision 1 keeps serving/,
    )
    expect(await bodyOf(invocations, { inputs: texts })).toEqual({ predictions: near(full) })
  })

  it('runs remote code only on request, and adds its packages with --with', async () => {
    const { texts, full } = await training
    expect((await site.attempt('serve', './custom')).stderr).toContain('--trust-remote-code')
    const { invocations } = await serve('./custom', '--trust-remote-code', '--with', 'einops')
    expect(await bodyOf(invocations, { inputs: texts })).toEqual({ predictions: near(full) })
  })
})
