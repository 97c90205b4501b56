import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { Agent as Connections, Client, request } from 'undici'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { findNode } from '../../cli/pinned-node.js'
import { type Agent, eventually, freePorts, Lab } from './lab.ts'

const server = `require('http').createServer((request, response) => {
  if (request.url === '/stream') response.write('first')
  else response.end(request.headers['submarine-user'])
}).listen(process.argv[1], process.argv[2])`
const params = { endpoint: 'hello' }

let lab: Lab
let dispatcher: Connections
const replicas = async () => (await lab.client().call('endpoints.get', { params })).replicas
const call = (gateway: string, path = '') =>
  request(`${gateway}/endpoints/admin/hello${path}`, { dispatcher, headers: { 'x-api-key': lab.token } })

beforeAll(async () => {
  lab = await Lab.start({ cpu: 1 })
  dispatcher = new Connections({
    connect: { ca: await readFile(join(lab.folder, 'host-1', 'tls', 'ca.pem')) },
  })
  const command = [findNode(), '-e', server, '{port}', '{host}']
  await lab.client().call('endpoints.put', {
    params,
    body: { command, min_replicas: 2, resources: { cpu: 1, memory: '256Mi' } },
  })
  await eventually(
    'two replicas are ready',
    async () => (await replicas()).filter(({ state }) => state === 'ready').length === 2,
  )
})
afterAll(async () => {
  await dispatcher.destroy()
  await lab.stop()
})

test('a serving endpoint is reachable over TLS on every node, on localhost and through the API', async () => {
  const { url, urls } = await lab.client().call('gateway.get', {})
  expect([url, ...urls].map((one) => new URL(one).protocol)).toEqual(['http:', 'https:', 'https:', 'https:'])
  for (const gateway of [url, ...urls]) expect(await (await call(gateway)).body.text()).toBe('admin')
  const events = lab.client().events('endpoints.invoke', { params, body: { method: 'GET', path: '/' } })
  expect((await Array.fromAsync(events)).map(({ data }) => data)).toEqual([
    { type: 'response', status: 200, content_type: null },
    { type: 'text', text: 'admin' },
  ])
})

test("the API's port relays large requests, and its connection then still serves the API", async () => {
  const ca = await readFile(join(lab.folder, 'host-1', 'tls', 'ca.pem'))
  const connection = new Client(`https://127.0.0.1:${lab.agents[0]?.tls}`, {
    connect: { ca },
    allowH2: false,
  })
  const headers = { authorization: `Bearer ${lab.token}` }
  for (const body of [Buffer.alloc(2_000_000), 'small']) {
    const relayed = await connection.request({
      method: 'POST',
      path: '/gateway/endpoints/admin/hello',
      headers,
      body,
    })
    expect(await relayed.body.text()).toBe('admin')
    const own = await connection.request({ method: 'GET', path: '/api/v2/cluster', headers })
    expect(await own.body.json()).toHaveProperty('leader')
  }
  await connection.close()
})

test("the serving gateway aborts a frozen replica's response and sends new requests to another", async () => {
  const nodes = (await replicas()).map(({ node }) => node)
  const entry = lab.agents.find(({ name }) => !nodes.includes(name)) as Agent
  const frozen = lab.agents.findLast(({ name }) => nodes.includes(name)) as Agent
  const { url } = await lab.client(entry).call('gateway.get', {})
  const streams = [await call(url, '/stream'), await call(url, '/stream')]
  frozen.process?.kill('SIGSTOP')
  try {
    await expect(Promise.race(streams.map(({ body }) => body.text()))).rejects.toThrow()
    for (let count = 0; count < 4; count++) expect(await (await call(url)).body.text()).toBe('admin')
  } finally {
    frozen.process?.kill('SIGCONT')
  }
})

test("warns when the serving gateway's port is in use, and opens the port once it is free", async () => {
  const agent = lab.agents[2] as Agent
  const [port = 0] = await freePorts(1)
  const other = createServer().listen(port, '127.0.0.1')
  await agent.kill('SIGTERM')
  agent.spawn(['--gateway-port', String(port)])
  await eventually('the node has a warning', async () => {
    const { faults } = await lab.client().call('nodes.get', { params: { node: agent.name } })
    return faults?.join().includes(`Port ${port} of the agent is in use`)
  })
  await once(other.close(), 'close')
  await expect.poll(async () => (await call(`https://127.0.0.1:${port}`)).body.text()).toBe('admin')
})
