import { expect, it } from 'vitest'
import { curlExample, pythonExample } from './examples.ts'

it('puts an image with parameters into JSON for curl, and into a valid literal for Python', () => {
  const served: Parameters<typeof curlExample>[0] = {
    id: 'ana/dino',
    name: 'dino',
    path: '/endpoints/ana/dino',
    protocols: ['mlflow'],
    model_task: 'image-feature-extraction',
  }
  const access = { gateway: 'http://lab' }
  expect(curlExample(served, access)).toContain(
    `'{"inputs":"%s","parameters":{"pool":true}}' "$(base64 <image.jpg)" | curl`,
  )
  expect(pythonExample(served, access)).toContain('json={"inputs":content,"parameters":{"pool":True}},')
})
