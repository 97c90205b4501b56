import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { askContext } from './server-context.ts'

const listing = (...data: object[]) => ({ '/v1/models': { data } })

it.each<[string, Record<string, object>, number | undefined]>([
  ['vLLM with an adapter', listing({ max_model_len: 23_456 }, { max_model_len: null }), 23_456],
  ['llama.cpp', listing({ meta: { n_ctx: 2048, n_ctx_train: 8192 } }), 2048],
  [
    'an older llama.cpp',
    {
      ...listing({ meta: { n_ctx_train: 8192 } }),
      '/props': { default_generation_settings: { n_ctx: 512 } },
    },
    512,
  ],
  ['a server without these routes', {}, undefined],
  ['a server with an invalid figure', listing({ max_model_len: -1 }), undefined],
  ['a server with a huge response', listing({ max_model_len: 1, id: 'x'.repeat(300_000) }), undefined],
])('asks %s for its context length', async (_, routes, tokens) => {
  const server = createServer(({ url = '' }, response) => response.end(JSON.stringify(routes[url])))
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  expect(await askContext(async () => connect(port, '127.0.0.1'))).toBe(tokens)
})
