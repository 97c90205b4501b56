// The server of the runtime `transformers` as a process, with further tasks and hostile requests.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { TokenCounter } from '../../../agent/gateway/token-counter.ts'
import { readChatPart } from '../../../contract/serving/chat.ts'
import type { ModelTask } from '../../../contract/serving/tasks.ts'
import { freePorts } from '../../cluster/lab.ts'
import { allOf, commands, outside } from '../../setup/needs.ts'
import { near, presetPython, pythonEnv, runScript } from './libraries.ts'

const python = (await presetPython()) ?? ''
const requirements = allOf(
  commands('espeak-ng'),
  outside(!!python, 'conda-forge, PyPI and the Hugging Face Hub'),
)

describe('the Transformers server', { ...requirements, timeout: 300_000 }, () => {
  let cwd: string
  let answers: { paths: Record<string, string>; translation: string; labels: unknown }
  const read = (name: string) => readFile(path.join(cwd, name))

  beforeAll(async () => {
    cwd = await mkdtemp(path.join(tmpdir(), 'transformers-server-'))
    answers = await runScript(python, cwd, 'other_answers.py')
  }, 600_000)
  afterAll(() => rm(cwd, { recursive: true, force: true }))

  /** Starts the server until the test ends. Rejects with the last line of a server that fails. */
  async function start(task: ModelTask, route: string, ...more: string[]) {
    const [port] = await freePorts(1)
    const args = ['--host=127.0.0.1', `--port=${port}`, '--name=m', `--model=${answers.paths[task]}`, ...more]
    const env = { ...pythonEnv, MODEL_TASK: task }
    const child = spawn(python, [`${shippedFiles.servers}/transformers_server.py`, ...args], { cwd, env })
    const closed = once(child, 'close')
    onTestFinished(async () => void (child.kill() && (await closed)))
    let log = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += String(chunk)))
    const url = `http://127.0.0.1:${port}`
    const isReady = () =>
      fetch(`${url}/health`).then(
        ({ ok }) => ok,
        () => false,
      )
    await expect.poll(async () => child.exitCode !== null || isReady(), { timeout: 200_000 }).toBe(true)
    if (child.exitCode !== null) throw new Error((await closed, log.trim().split('\n').at(-1)))
    const send = (value: object, to = route) => {
      const isRaw = value instanceof FormData || value instanceof Blob
      return fetch(url + to, { method: 'POST', body: isRaw ? value : JSON.stringify(value) })
    }
    return {
      send,
      answer: async (value: object): Promise<unknown> => (await send(value)).json(),
      async refuses(value: object, message: RegExp) {
        const reply = await send(value)
        expect([reply.status, await reply.text()]).toEqual([400, expect.stringMatching(message)])
      },
    }
  }

  it('ends with one line that says why a model cannot be loaded', async () => {
    await expect(start('embedding', '', '--gpus=1')).rejects.toThrow(
      /^LoadError: PyTorch .* cannot use this GPU/,
    )
  })

  it("runs no code from a model's pickled weights", async () => {
    const model = await runScript<string>(python, cwd, 'pickled.py')
    await expect(start('embedding', '', `--model=${model}`)).rejects.toThrow(/^LoadError/)
    await expect(read('ran')).rejects.toThrow(/ENOENT/)
  })

  // https://github.com/langchain-ai/langchain/issues/12854
  it("refuses another tokenizer's IDs as embedding input, and truncates if the endpoint says so", async () => {
    const server = await start('embedding', '/v1/embeddings', '--truncate')
    await server.refuses({ input: [[9906]], encoding_format: 'base64' }, /check_embedding_ctx_length=False/)
    await server.refuses({ input: Array(2049).fill('a') }, /1 to 2048/)
    expect(await server.answer({ input: 'word '.repeat(5e6), dimensions: 1 })).toMatchObject({
      data: [{ embedding: [expect.toSatisfy((one: number) => Math.abs(one) > 0.999)] }],
      usage: { prompt_tokens: 256 },
    })
  })

  it('completes within the context, omits stop strings, and reports the usage of every stream', async () => {
    const server = await start('completion', '/v1/completions')
    const request = { model: 'openai-community/gpt2', prompt: 'One, two, three,', max_tokens: 8 }
    const whole = (await server.answer(request)) as { choices: [{ text: string }]; usage: object }
    expect(whole).toMatchObject({ model: 'm', choices: [{ text: expect.stringMatching(/^ four, five/) }] })
    expect(await server.answer({ ...request, stop: ', fi' })).toMatchObject({ choices: [{ text: ' four' }] })
    const events = await (await server.send({ ...request, stop: [', fi'], stream: true })).text()
    expect([...events.matchAll(/^data: .*"text":"(.*?)"/gm)].map(([, text]) => text).join('')).toBe(' four')
    expect(events).toMatch(/data: \[DONE\]\n\n$/)
    const counter = new TokenCounter(true)
    counter.add(Buffer.from(events))
    expect(counter.total(9999)).toEqual({ prompt: 6, completion: 3 })

    expect(await server.answer({ prompt: ' a'.repeat(1020), max_tokens: 1e9 })).toMatchObject({
      choices: [{ finish_reason: 'length' }],
      usage: { total_tokens: 1024 },
    })
    await server.refuses({ ...request, n: 2 }, /does not support this value of n/)
    await server.refuses({ ...request, generation_config: '{"num_beams": 100000}' }, /generation_config/)
    await server.refuses({ prompt: 'a'.repeat(3e7) }, /characters/)
    for (const route of ['/load_model', '/reset'])
      expect((await server.send(request, route)).status).toBe(404)
  })

  it('batches the requests that it can, and answers all of them like generate()', async () => {
    const same = { equalsGenerate: true, samples: true, followsSeed: true }
    const batched = { ...same, isBatched: true }
    const alone = { ...same, isBatched: false }
    expect(await runScript(python, cwd, 'batching.py')).toEqual({
      llama: batched,
      'equal scores': batched,
      'sliding window': batched,
      gpt2: batched,
      lora: batched,
      penalty: alone,
      bloom: alone,
      hybrid: alone,
    })
  })

  it('reads no path or URL in a message to a model for images', async () => {
    const server = await start('chat', '/v1/chat/completions')
    const messagesWith = (part: object) => [{ role: 'user', content: [part] }]
    for (const url of [path.join(cwd, 'image.png'), 'http://127.0.0.1:1/a.png']) {
      await server.refuses({ messages: messagesWith({ type: 'image_url', image_url: { url } }) }, /not read/)
      await server.refuses({ messages: messagesWith({ type: 'video_url', video_url: { url } }) }, /only text/)
      const input = messagesWith({ type: 'input_image', image_url: url })
      expect(await (await server.send({ input }, '/v1/responses')).text()).toContain('not read')
    }
    const messages = messagesWith({ type: 'text', text: 'Hi' })
    await server.refuses({ messages, chat_template_kwargs: { chat_template: 'x' } }, /must be one of/)
    await server.refuses({ messages, tools: [{ type: 'function', function: { name: 'f' } }] }, /tool calls/)
  })

  it("returns the reasoning apart from the answer, also with another family's prompts", async () => {
    const model = await runScript<string>(python, cwd, 'reasoner.py')
    const server = await start('chat', '/v1/chat/completions', `--model=${model}`)
    const messages = [{ role: 'user', content: '?' }]
    const expected = { reasoning: 'Let me see.', content: 'Paris.' }
    expect(readChatPart(await server.answer({ messages }))).toMatchObject(expected)
    const unfinished = readChatPart(await server.answer({ messages, max_tokens: 1 }))
    expect(unfinished).toEqual({ reasoning: 'Let me', content: '', isTruncated: true })
    const events = await (await server.send({ messages, stream: true })).text()
    const parts = events.match(/(?<=^data: )\{.*/gm)?.map((json) => readChatPart(JSON.parse(json)))
    for (const key of ['reasoning', 'content'] as const)
      expect(parts?.map((part) => part[key]).join('')).toBe(expected[key])
    await server.refuses({ messages, tools: [{ type: 'function', function: { name: 'f' } }] }, /tool calls/)
  })

  it('transcribes the usual audio formats, and follows no playlist', async () => {
    const server = await start('transcription', '/v1/audio/transcriptions')
    const formOf = (audio: Buffer<ArrayBuffer> | string) => {
      const form = new FormData()
      form.set('file', new Blob([audio]), 'audio')
      return form
    }
    for (const name of ['a.wav', 'a.mp3', 'a.flac', 'a.webm', 'a.ogg', 'a.m4a'])
      expect(await server.answer(formOf(await read(name))), name).toMatchObject({
        text: expect.stringMatching(/THREE|FOUR|FIVE/),
      })
    await server.refuses(formOf('ffconcat version 1.0\nfile a.wav\n'), /not in one of the formats/)
  })

  it('takes an image only as content', async () => {
    const server = await start('image-classification', '/invocations')
    const image = await read('image.png')
    const predictions = await server.answer({ inputs: `data:image/png;base64,${image.toString('base64')}` })
    expect(predictions).toHaveProperty('predictions.length', 5)
    expect(await server.answer(new Blob([image], { type: 'image/png' }))).toEqual(predictions)
    for (const inputs of ['image.png', ['http://127.0.0.1:1/a.png'], { url: 'image.png' }])
      await server.refuses({ inputs }, /not read/)
    await server.refuses({ inputs: image.toString('base64'), params: { images: 'image.png' } }, /are: top_k/)
  })

  it('classifies with labels of the caller, within limits', async () => {
    const server = await start('zero-shot-classification', '/invocations')
    const inputs = 'I love it'
    const parameters = { candidate_labels: ['joy', 'fear'] }
    expect(await server.answer({ inputs, parameters })).toEqual({ predictions: near(answers.labels) })
    await server.refuses({ inputs: 'word '.repeat(510), parameters }, /at most 512 tokens/)
    await server.refuses(
      { inputs, parameters: { ...parameters, hypothesis_template: '{:>9999999999}' } },
      /short text/,
    )
  })

  it('translates like generate(), within limits', async () => {
    const server = await start('text2text-generation', '/invocations')
    const inputs = ['translate English to German: The house is small.']
    expect(await server.answer({ inputs })).toEqual({
      predictions: [{ generated_text: answers.translation }],
    })
    await server.refuses({ inputs, parameters: { num_beams: 100_000 } }, /from 1 to 8/)
  })

  it('answers a question like the pipeline of Transformers 4.57', async () => {
    const server = await start('question-answering', '/invocations')
    const inputs = {
      question: 'Where does Ana live?',
      context: 'Ana works in Rome, and lives in Kuala Lumpur.',
    }
    expect(await server.answer({ inputs })).toEqual({
      predictions: { answer: 'Kuala Lumpur', start: 32, end: 44, score: expect.closeTo(0.977, 2) },
    })
  })
})
