import { beforeEach, expect, it } from 'vitest'
import { Rig } from './testing/rig.ts'

let rig: Rig
beforeEach(async () => void (rig = await Rig.start()))

const get = async (path: string, as = 'ana') => (await rig.fetch(path, { as })).json()

it('gives the context length of an idle endpoint on every URL, without waking it', async () => {
  rig.endpoint('ana/chat', { template: { runtime: 'llama.cpp', context: 8192 } })
  const model = { max_model_len: 8192, context_length: 8192, context_window: 8192, meta: { n_ctx: 8192 } }
  for (const base of ['', '/endpoints/ana/chat']) {
    expect(await get(`${base}/v1/models?limit=20`)).toMatchObject({ data: [model] })
    expect(await get(`${base}/v1/models/ana%2Fchat`)).toMatchObject(model)
    expect(await get(`${base}/v1/models/other`)).toHaveProperty('error.code', 'model_not_found')
  }
  expect(await get('/endpoints/ana/chat/v1/models', 'ben')).toHaveProperty('error.code', 'not_found')
  expect(rig.demand.begun).toBe(0)
})

it('gives no context length before vLLM has chosen one', async () => {
  rig.endpoint('ana/chat', { template: { runtime: 'vllm', context: 131_072 } })
  expect(await get('/v1/models/chat')).not.toHaveProperty('context_length')
})

it('tells clients that a vision model takes images', async () => {
  rig.endpoint('ana/chat', { template: { vision: true } })
  expect(await get('/v1/models/chat')).toHaveProperty('architecture.input_modalities', ['text', 'image'])
})

it('lets a server that may have several models list them itself', async () => {
  await rig.replica('ana/chat')
  for (const options of [{}, { template: { runtime: 'vllm' }, args: ['--lora-modules', 'a=/a'] }]) {
    rig.endpoint('ana/chat', options)
    expect(await get('/endpoints/ana/chat/v1/models')).toMatchObject({ url: '/v1/models' })
  }
})

it('lists chat models before embedding models and stopped ones', async () => {
  rig.endpoint('ana/a', { task: 'embedding' })
  rig.endpoint('ana/b', { task: 'chat', stopped: true })
  rig.endpoint('ana/c', { task: 'chat' })
  expect(await get('/v1/models')).toMatchObject({
    data: [{ id: 'ana/c' }, { task: 'embedding' }, { id: 'ana/b' }],
  })
})
