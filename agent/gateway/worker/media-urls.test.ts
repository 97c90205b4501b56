import { expect, test } from 'vitest'
import { Rig } from '../testing/rig.ts'
import { hasMediaUrl } from './media-urls.ts'

// From unslothai/unsloth 11010.
const image = '{"type": "image_url", "image_url": {"url": "http://169.254.169.254/latest/meta-data/"}}'

test.for([
  [image, true],
  ['{"type":"input_image","image_url":"https://a"}', true],
  ['{"type":"image","source":{"type":"url","url":"http://a"}}', true],
  ['{"input_audio":{"data":"http://a"}}', true],
  [String.raw`{"a":"\\","image\u005Furl":{"b":{},"c":"\"}","url":"data:","\u0075rl":"\u0068ttp://a"}}`, true],
  ['[{"image_url":{"url":"data:image/png;base64,http"}},{"input":{"url":"http://a"}}]', false],
  ['{"properties":{"image_url":{"description":"http or https"}}}', false],
  [JSON.stringify({ text: 'http://a', content: image }), false],
] as const)('finds a download in %s: %s', async ([body, expected]) =>
  expect(await hasMediaUrl(Buffer.from(body))).toBe(expected),
)

test.for([
  ['llama.cpp', [], 400, 0],
  ['llama.cpp', ['--media-allow-private-urls'], 200, 1],
  ['vllm', [], 200, 1],
] as const)('answers an image URL for %s %j with %i', async ([runtime, args, ...expected]) => {
  const rig = await Rig.start()
  rig.endpoint('ana/chat', { template: { runtime }, args: [...args] })
  const { requests } = await rig.replica('ana/chat')
  const { status } = await rig.fetch('/endpoints/ana/chat/v1/chat/completions', {
    method: 'POST',
    body: image,
  })
  expect([status, requests.length]).toEqual(expected)
})
