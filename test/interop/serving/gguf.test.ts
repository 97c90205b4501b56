// Real llama.cpp, with the options that the agent reads from a GGUF file's header.
import path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { exec, ServingCluster } from './cluster.ts'
import { bertGguf, buildLlamaImage, llamaImage, llamaPrefix, pythonBin, smolGguf } from './programs.ts'

const llama = (needs.engine.skip ? undefined : llamaPrefix()) ?? ''
const bin = (llama && pythonBin()) ?? ''
const texts = ['Bananas are yellow.', 'Paris is the capital of France.']
const query = 'What is the capital of France?'

describe(
  'GGUF models',
  { ...allOf(needs.engine, outside(!!bin, 'conda-forge and PyPI')), timeout: 400_000 },
  () => {
    let cluster: ServingCluster

    const serve = (file: string, ...options: string[]) =>
      cluster.cli('serve', file, '--name', 'm', ...options)
    const call = async <T>(route: string, fields: object) =>
      (await cluster.request('gpu-1', `/v1/${route}`, { json: { model: 'm', ...fields } })).json() as T

    beforeAll(async () => {
      cluster = await ServingCluster.start({}, [], 1)
      await buildLlamaImage(cluster.hosts.machine('gpu-1').engine.docker, llama)
      await cluster.cli('endpoint', 'runtime', 'set', 'llama.cpp', '--image', llamaImage)
    }, 400_000)
    afterEach(() => cluster.cli('endpoint', 'delete', 'm', '-y'))
    afterAll(() => cluster?.stop())

    it("accepts a prompt of 5,000 tokens, and refuses one beyond the model's 8,192", async () => {
      expect(await serve(await smolGguf(), '--cpu', '1', '--env', 'LLAMA_ARG_BATCH=32')).toMatch(
        /Task:? +chat.*\nContext:? +8192 tokens/,
      )
      const prompt = (words: number) => ({
        model: 'm',
        messages: [{ role: 'user', content: 'word '.repeat(words) }],
      })
      expect(await call('chat/completions', prompt(9000))).toMatchObject({
        error: { message: expect.stringContaining('8192') },
      })
      // The first report of progress is enough. The whole prompt would take minutes on a busy CPU.
      const json = { ...prompt(5000), stream: true, return_progress: true }
      const reader = (await cluster.request('gpu-1', '/v1/chat/completions', { json })).body?.getReader()
      expect(Buffer.from((await reader?.read())?.value as Uint8Array).toString()).toMatch(
        /"prompt_progress":\{"total":50\d\d/,
      )
      await reader?.cancel()
    })

    it("returns tool calls if the model's chat template has them", async () => {
      const file = path.join(cluster.project, 'tools.gguf')
      const template = path.join(cluster.project, 'tools.jinja')
      await exec(path.join(bin, 'gguf-new-metadata'), [
        '--chat-template-file',
        template,
        await smolGguf(),
        file,
      ])
      await serve(file, '--cpu', '1')
      const parameters = { type: 'object', properties: { city: { enum: ['Paris'] } }, required: ['city'] }
      const example = { name: 'weather', arguments: '{"city": "Paris"}' }
      const question = { role: 'user', content: 'How is the weather in Paris?' }
      // This small model needs examples in its prompt.
      const turn = [
        question,
        { role: 'assistant', tool_calls: [{ id: '1', type: 'function', function: example }] },
      ]
      const answer = await call('chat/completions', {
        messages: [...turn, ...turn, question],
        tools: [{ type: 'function', function: { name: 'weather', parameters } }],
        temperature: 0,
        max_tokens: 60,
      })
      expect(answer).toMatchObject({
        choices: [{ message: { tool_calls: [{ function: { name: 'weather' } }] } }],
      })
    })

    it('serves embeddings without options', async () => {
      await serve(await bertGguf('sentence-transformers/all-MiniLM-L6-v2'))
      const { data } = await call<{ data: { embedding: number[] }[] }>('embeddings', {
        input: [query, ...texts],
      })
      const [asked = [], ...others] = data.map(({ embedding }) => embedding)
      const [banana, paris] = others.map((one) =>
        one.reduce((sum, value, at) => sum + value * (asked[at] ?? 0), 0),
      )
      expect(banana).toBeLessThan(0.2)
      expect(paris).toBeGreaterThan(0.8)
    })

    it('serves a reranker without options', async () => {
      await serve(await bertGguf('cross-encoder/ms-marco-MiniLM-L6-v2'))
      expect(await call('rerank', { query, documents: texts })).toMatchObject({
        results: [{ index: 1 }, { index: 0 }],
      })
    })

    // https://github.com/containers/ramalama/pull/2852
    it("embeds an input that is longer than llama.cpp's default batch of 512 tokens", async () => {
      await serve(await smolGguf(), '--task', 'embedding', '--cpu', '1', '--env', 'LLAMA_ARG_POOLING=mean')
      expect(await call('embeddings', { input: 'word '.repeat(600) })).toMatchObject({
        usage: { prompt_tokens: 601 },
      })
    })
  },
)
