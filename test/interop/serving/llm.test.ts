// A real language model from the Hugging Face Hub, served by real llama.cpp to the unmodified openai client.
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { UsageReport } from '../../../contract/index.ts'
import type { ModelVersion } from '../../../contract/kinds/model.ts'
import { allOf, commands, needs, outside } from '../../setup/needs.ts'
import { exec, nodes, ServingCluster, startProxy } from './cluster.ts'
import {
  buildLlamaImage,
  buildPythonImage,
  llamaImage,
  llamaPrefix,
  pythonBin,
  pythonImage,
  smolRepository,
} from './programs.ts'

const llama = (needs.engine.skip ? undefined : llamaPrefix()) ?? ''
const bin = (llama && pythonBin()) ?? ''
const hub = process.env['HF_ENDPOINT'] ?? 'https://huggingface.co'
const hasHub = await fetch(`${hub}/api/models/${smolRepository}/revision/main`).then(
  ({ ok }) => ok,
  () => false,
)
const requirements = allOf(
  needs.engine,
  commands('curl'),
  outside(!!bin, 'conda-forge and PyPI'),
  outside(hasHub, 'the Hugging Face Hub'),
)

const question = {
  model: 'chat',
  messages: [{ role: 'user', content: 'What is the capital of France?' }],
  max_tokens: 12,
  temperature: 0,
}
const paris = { choices: [{ message: { content: expect.stringContaining('Paris') } }] }

describe('a language model', requirements, () => {
  const environment = path.dirname(bin)
  /** Only this node has the images. */
  const onHost = ['--constraint', 'node = gpu-2']
  const serve = (model: string) => ['serve', model, '--name', 'chat', ...onHost, '--', '--parallel', '1']
  let cluster: ServingCluster
  let proxy: Awaited<ReturnType<typeof startProxy>>
  let eve: Awaited<ReturnType<ServingCluster['addUser']>>

  const chat = (node: string, options: Parameters<ServingCluster['request']>[2] = {}) =>
    cluster.request(node, '/v1/chat/completions', { json: question, ...options })

  beforeAll(async () => {
    const agentEnv = async (address: string) => {
      proxy = await startProxy(address)
      return { https_proxy: proxy.url }
    }
    cluster = await ServingCluster.start({ agentEnv }, [environment])
    const { docker } = cluster.hosts.machine('gpu-2').engine
    await buildPythonImage(docker, bin)
    await buildLlamaImage(docker, llama)
    await cluster.cli('endpoint', 'runtime', 'set', 'llama.cpp', '--image', llamaImage)
    eve = await cluster.addUser('eve')
  }, 400_000)
  afterAll(async () => {
    await cluster?.stop()
    proxy?.stop()
  })

  // https://github.com/mlflow/mlflow/issues/10331
  it('downloads a Hugging Face model once per cluster, and stores it on only two nodes', async () => {
    const register = ['model', 'register', 'smol', '--from', `hf://${smolRepository}`]
    const version = await cluster.hosts.json<ModelVersion>(...register)
    expect(version).toMatchObject({
      format: 'transformers',
      source: { kind: 'hub', repository: smolRepository },
    })
    expect(await cluster.attempt(register, eve.env)).toMatchObject({ code: 0 })
    expect(proxy.bytes / version.bytes).toBeCloseTo(1, 1)
    const { stdout } = await exec('find', [cluster.hosts.directory, '-path', '*/agent/*', '-size', '+100M'])
    expect(stdout.trim().split('\n')).toHaveLength(2)
  })

  it('refuses a repository without an organization for its size, before it downloads the weights', async () => {
    const before = proxy.bytes
    const { code, stderr } = await cluster.attempt(['serve', 'hf://gpt2', '--memory', '100Mi'])
    expect(code).not.toBe(0)
    expect(stderr).toMatch(/hf:\/\/gpt2 is 523 MiB[^]*No weights were downloaded/)
    expect(proxy.bytes - before).toBeLessThan(2 ** 20)
  })

  it("imports an adapter's base model from the hub, or explains why it cannot", async () => {
    const adapter = path.join(cluster.project, 'adapter')
    await mkdir(adapter)
    await writeFile(path.join(adapter, 'adapter_model.safetensors'), 'weights')
    async function serveWith(base_model_name_or_path: string) {
      await writeFile(path.join(adapter, 'adapter_config.json'), JSON.stringify({ base_model_name_or_path }))
      return cluster.attempt(['serve', adapter, '--image', pythonImage, '--detach', '--min-replicas', '0'])
    }
    expect((await serveWith(`${smolRepository}@none`)).stderr).toContain('Cannot import the base model')
    expect(await serveWith('sentence-transformers/all-MiniLM-L6-v2')).toMatchObject({ code: 0 })
    expect(await cluster.endpoint('adapter')).toMatchObject({
      model_task: 'embedding',
      revisions: [{ base: 'admin/sentence-transformers--all-MiniLM-L6-v2@1' }],
    })
    await cluster.cli('endpoint', 'delete', 'adapter', '-y')
  })

  it('converts a model to GGUF in an experiment, and registers it with its lineage', async () => {
    await cluster.cli(
      ...[
        'run',
        '--name',
        'convert',
        '--model',
        'smol',
        '--memory',
        '2Gi',
        ...onHost,
        '--image',
        pythonImage,
      ],
      ...[
        '--mount',
        `${environment}:${environment}`,
        '--',
        'python',
        'convert.py',
        '/models/smol',
        '/output/smol.gguf',
      ],
    )
    expect(
      await cluster.hosts.json('model', 'register', 'smol-q8', '--from', 'convert/smol.gguf'),
    ).toMatchObject({
      format: 'gguf',
      source: { kind: 'experiment', name: 'convert', models: ['admin/smol@1'] },
    })
  })

  // https://github.com/gpustack/gpustack/issues/3897
  it('a new LLM endpoint answers chat requests through every node, and its curl example works', async () => {
    const printed = await cluster.cli(...serve('smol-q8'))
    const key = /Bearer ([^"]+)/.exec(printed)?.[1] ?? ''
    const answers = await Promise.all(nodes.map(async (node) => (await chat(node, { key })).json()))
    expect(answers).toMatchObject([paris, paris, paris])
    expect(await cluster.curl(printed)).toHaveProperty('choices')
  })

  it("streams a chat completion to the OpenAI client through another node's gateway", async () => {
    expect(await cluster.nodesOf('chat')).toEqual(['gpu-2'])
    const key = (await cluster.cli('endpoint', 'api-key', 'create', 'openai')).trim()
    const env = { OPENAI_BASE_URL: `${cluster.gateway('gpu-3')}/v1`, OPENAI_API_KEY: key }
    expect(await cluster.python(bin, ['chat.py'], env)).toEqual({
      pieces: expect.arrayContaining([' capital', ' Paris']),
      models: ['admin/chat'],
      unknown: 'model_not_found',
    })
  })

  it('hides a serving endpoint from other users until it is shared', async () => {
    const { key, env } = eve
    const json = { ...question, model: 'admin/chat' }
    expect((await chat('gpu-1', { key, json })).status).toBe(404)
    expect((await cluster.request('gpu-1', '/endpoints/admin/chat/health', { key })).status).toBe(404)
    expect(await (await cluster.request('gpu-1', '/v1/models', { key })).json()).toMatchObject({ data: [] })
    expect((await chat('gpu-1', { key: '' })).status).toBe(401)
    const replica = (await cluster.endpoint('chat')).replicas[0]?.id ?? ''
    for (const command of [
      'endpoint get admin/chat',
      'endpoint logs admin/chat',
      `logs ${replica}`,
      'model get admin/smol-q8',
    ])
      expect(await cluster.attempt(command.split(' '), env)).toMatchObject({ code: 3 })
    for (const command of [
      'endpoint list',
      'cluster event list',
      'experiment list',
      'node get gpu-2',
      'cluster usage --by detail',
    ]) {
      const { code, stdout, stderr } = await cluster.attempt([...command.split(' '), '-o', 'json'], env)
      expect([code, stderr]).toEqual([0, ''])
      expect(stdout).not.toMatch(/\bchat\b/)
    }
    await cluster.cli('endpoint', 'share', 'chat', '--with', 'user:eve')
    expect(await (await chat('gpu-1', { key, json })).json()).toMatchObject(paris)
  })

  // https://github.com/BerriAI/litellm/issues/37140
  it('an LLM endpoint cancels running and queued requests when their client disconnects', async () => {
    /** llama.cpp notices a dropped request late if it is polled more often. */
    const expectRequests = (processing: number, deferred: number) =>
      expect
        .poll(async () => (await cluster.request('gpu-1', '/endpoints/admin/chat/metrics')).text(), {
          interval: 2500,
          timeout: 20_000,
        })
        .toMatch(new RegExp(`requests_processing ${processing}\\n[^]*requests_deferred ${deferred}\\n`))
    const endless = (stream: boolean) => {
      const client = new AbortController()
      const json = { ...question, stream, max_tokens: 4000, ignore_eos: true }
      chat('gpu-3', { json, signal: client.signal })
        .then((response) => response.text())
        .catch(() => undefined)
      return client
    }
    for (const stream of [true, false]) {
      const running = endless(stream)
      await expectRequests(1, 0)
      const queued = endless(false)
      await expectRequests(1, 1)
      queued.abort()
      running.abort()
      await expectRequests(0, 0)
    }
  })

  it('LLM serving keeps working after it rejects an oversized request and corrupt model files', async () => {
    const response = await chat('gpu-1', { json: { ...question, user: 'x'.repeat(65 * 1024 ** 2) } })
    expect([response.status, await response.json()]).toMatchObject([
      413,
      { error: { message: expect.stringContaining('64 MiB') } },
    ])
    const file = path.join(cluster.hosts.directory, 'corrupt.gguf')
    await writeFile(file, '<html>Not found</html>')
    expect((await cluster.attempt(serve(file))).stderr).toContain('corrupt.gguf is not a GGUF file.')
    await writeFile(file, `GGUF${'\x03\0\0\0'.repeat(1000)}`)
    expect((await cluster.attempt(serve(file))).stderr).toMatch(
      /error: .*model.*\n.*Revision 1 keeps serving/i,
    )
    expect(await (await chat('gpu-1')).json()).toMatchObject(paris)
  })

  it("counts each user's prompt and completion tokens", async () => {
    const { rows } = await cluster.hosts.json<UsageReport>('cluster', 'usage')
    expect(rows.find(({ user }) => user === 'eve')).toMatchObject({
      requests: 1,
      prompt_tokens: expect.toSatisfy((tokens: number) => tokens > 20),
      completion_tokens: expect.toSatisfy((tokens: number) => tokens > 5 && tokens <= 12),
    })
  })
})
