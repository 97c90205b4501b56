// Real llama.cpp with SmolVLM and its projector, and with a chat template that reasons.
import { copyFile, mkdir, readFile, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { chatContent, readChatPart } from '../../../contract/serving/chat.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { exec, ServingCluster } from '../serving/cluster.ts'
import {
  buildLlamaImage,
  llamaImage,
  llamaPrefix,
  pythonBin,
  smolGguf,
  smolVision,
} from '../serving/programs.ts'

const llama = (needs.engine.skip ? undefined : llamaPrefix()) ?? ''
const bin = (llama && pythonBin()) ?? ''
const requirements = allOf(needs.engine, outside(!!bin, 'conda-forge and PyPI'))

/** A red disc in 12 megapixels, with enough noise for the file size of a phone's photo. */
const drawPhoto = `
import numpy, PIL.Image
y, x = numpy.ogrid[-1500:1500, -2000:2000]
pixels = numpy.where((x * x + y * y < 1000**2)[..., None], numpy.uint8([210, 0, 0]), numpy.uint8(210))
pixels += numpy.random.default_rng(0).integers(0, 45, pixels.shape, "uint8")
PIL.Image.fromarray(pixels).save("photo.jpg", quality=98)`

const thinkingTemplate = `{% for m in messages %}<|im_start|>{{ m.role }}
{% if m.reasoning_content %}<think>{{ m.reasoning_content }}</think>{% endif %}{{ m.content }}<|im_end|>
{% endfor %}{% if add_generation_prompt %}<|im_start|>assistant
<think>{% endif %}`

describe('images and reasoning', { ...requirements, timeout: 400_000 }, () => {
  let cluster: ServingCluster
  let model: string
  const options = ['--name', 'm', '--cpu', '1']
  const chat = (content: unknown, fields: object = {}) =>
    cluster.request('gpu-1', '/v1/chat/completions', {
      json: { model: 'm', messages: [{ role: 'user', content }], ...fields },
    })

  beforeAll(async () => {
    model = path.join(await smolVision(), 'SmolVLM-Q8_0.gguf')
    cluster = await ServingCluster.start({}, [], 1)
    await buildLlamaImage(cluster.hosts.machine('gpu-1').engine.docker, llama)
    await cluster.cli('endpoint', 'runtime', 'set', 'llama.cpp', '--image', llamaImage)
  }, 600_000)
  afterAll(() => cluster?.stop())

  it('serves a file with the projector beside it, and answers a question about a photo of 8 MB', async () => {
    // Flash attention is very slow in this build for CPUs.
    expect(
      await cluster.cli('serve', model, ...options, '--', '-fa', 'off', '--temp', '0', '-n', '20'),
    ).toContain('chat with images')
    await exec(path.join(bin, 'python'), ['-c', drawPhoto], { cwd: cluster.project })
    expect((await stat(path.join(cluster.project, 'photo.jpg'))).size).toBeGreaterThan(8e6)
    const question = ['--prompt', 'What color is the circle?', '--file', 'photo.jpg']
    expect(await cluster.cli('endpoint', 'call', 'm', ...question)).toMatch(/\bred\b/i)
  })

  it('reads no file of the replica for a caller', async () => {
    expect(await (await chat(chatContent('Hi', ['file:///etc/passwd']))).text()).toContain('not allowed')
  })

  it('refuses the projector that llama.cpp refuses, and keeps serving', async () => {
    const directory = path.join(cluster.project, 'mixed')
    const projector = path.join(directory, 'mmproj-F16.gguf')
    await mkdir(directory)
    await copyFile(model, path.join(directory, 'model.gguf'))
    const data = await readFile(path.join(model, '../mmproj-F16.gguf'))
    // The name is followed by the number of dimensions. Their product stays, so the file remains valid.
    const shape = data.indexOf('mm.model.fc.weight') + 'mm.model.fc.weight'.length + 4
    data.writeBigUInt64LE(12_288n / 2n, shape)
    data.writeBigUInt64LE(576n * 2n, shape + 8)
    await writeFile(projector, data)
    const args = ['-m', model, '--mmproj', projector, '--port', '0', '--no-warmup', '--fit', 'off', '-t', '1']
    await expect(exec(path.join(llama, 'bin/llama-server'), args, { timeout: 200_000 })).rejects.toThrow(
      /mismatch.*576.*1152/,
    )

    const { stderr } = await cluster.attempt(['serve', directory, ...options])
    expect(stderr).toMatch(/mmproj-F16.gguf belongs to another model.*1152.*576/)
    expect(await cluster.endpoint('m')).toMatchObject({ revision: 1, vision: true })
    expect((await chat('Hi', { max_tokens: 1 })).status).toBe(200)
  })

  it('returns the reasoning apart from the answer', async () => {
    const file = path.join(cluster.project, 'thinker.gguf')
    await exec(path.join(bin, 'gguf-new-metadata'), [
      '--chat-template',
      thinkingTemplate,
      await smolGguf(),
      file,
    ])
    await cluster.cli('serve', file, ...options, '--', '--ignore-eos', '-n', '4')
    const grammar = 'root ::= "Hmm.</think>Paris."'
    const reply = await chat('Hi', { grammar, max_tokens: 50, ignore_eos: false })
    expect(readChatPart(await reply.json())).toMatchObject({ reasoning: 'Hmm.', content: 'Paris.' })
    expect(await cluster.attempt(['endpoint', 'call', 'm', '--prompt', 'Hi'])).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(/\S\s*\nerror: The model reached its token limit before it answered/),
    })
  })
})
