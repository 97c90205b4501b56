import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { createClient } from '../contract/api/client.ts'
import { ProblemError } from '../contract/api/problem.ts'
import { makeAuthority } from '../cli/testing/certificates.ts'
import { DoubleAgent, DoubleCluster } from '../cli/testing/double-agent.ts'
import { Transport, type TransportOptions } from './transport.ts'

let cluster: DoubleCluster
const open: Transport[] = []
beforeEach(async () => {
  cluster = new DoubleCluster()
  for (let i = 0; i < 2; i++) await DoubleAgent.start(cluster)
})
afterEach(() => {
  for (const transport of open.splice(0)) transport.close()
  for (const agent of cluster.agents) agent.kill()
})

function clientWith(more: Partial<TransportOptions>) {
  const addresses = cluster.agents.map(({ origin }) => origin)
  const transport = new Transport({ addresses, token: 'known-token', ...more })
  open.push(transport)
  return createClient(transport.send)
}
const refuse = (why: string) => {
  for (const agent of cluster.agents)
    agent.beforeAnswer = () => {
      throw new ProblemError('no_leader', why)
    }
}

it('the API client prints only one notice while a request waits for a Raft leader', async () => {
  refuse('no majority')
  const onWaiting = vi.fn((_: string) => {
    for (const agent of cluster.agents) agent.beforeAnswer = () => undefined
  })
  const { items } = await clientWith({ onWait: onWaiting }).call('nodes.list', {})
  expect(items).toEqual([])
  expect(onWaiting.mock.calls).toEqual([
    [expect.stringMatching(/^Waiting for a leader \(http.*: no leader; http/)],
  ])
})

it("on timeout, the API client prefers an agent's error message to a connection error", async () => {
  refuse('2 of the 3 voters must reach each other')
  cluster.agents[1]?.kill()
  const request = clientWith({ patienceMs: 300 }).call('nodes.list', {})
  await expect(request).rejects.toMatchObject({
    code: 'no_leader',
    message: '2 of the 3 voters must reach each other',
  })
})

it('the API client retries for longer once it has reached the cluster before', async () => {
  const onWaiting = vi.fn((_: string) => {
    for (const agent of cluster.agents) agent.beforeAnswer = () => undefined
  })
  const client = clientWith({ patienceMs: 0, laterPatienceMs: 60_000, onWait: onWaiting })
  await client.call('nodes.list', {})
  refuse('an election')
  await client.call('nodes.list', {})
  expect(onWaiting).toHaveBeenCalledOnce()
})

it('the API client submits through another agent if one is low on disk space', async () => {
  const isFull = () => {
    throw new ProblemError('disk_low')
  }
  const submit = () => clientWith({}).call('experiments.create', { body: { name: 'job', command: 'true' } })
  for (const agent of cluster.agents.slice(0, 1)) agent.beforeAnswer = isFull
  expect((await submit()).name).toBe('job')
  for (const agent of cluster.agents) agent.beforeAnswer = isFull
  await expect(submit()).rejects.toMatchObject({ code: 'disk_low' })
})

it('the API client accepts a login token with a trailing newline', async () => {
  const { items } = await clientWith({ token: 'known-token\r\n', patienceMs: 0 }).call('nodes.list', {})
  expect(items).toEqual([])
})

it('the API client warns when a large upload fails and must start again', async () => {
  cluster.agents[0]?.kill()
  const onWait = vi.fn()
  const body = new Blob([Buffer.alloc(9 * 1024 ** 2)])
  const server = createServer((request, response) => request.resume().on('end', () => response.end('{}')))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const addresses = [
    cluster.agents[0]?.origin ?? '',
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  ]
  await clientWith({ onWait, addresses }).raw('releases.import', {}, body)
  expect(onWait).toHaveBeenCalledWith(
    expect.stringMatching(/^The upload failed \(http.*again from the start/),
  )
})

/** Returns a transport to one server for each listener. */
async function transportTo(listeners: RequestListener[], options: Partial<TransportOptions> = {}) {
  const addresses: string[] = []
  for (const listener of listeners) {
    const server = createServer(listener).listen(0, '127.0.0.1')
    onTestFinished(() => server.close().closeAllConnections())
    await once(server, 'listening')
    addresses.push(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  }
  const transport = new Transport({ addresses, ...options })
  open.push(transport)
  return transport
}
const json = { 'content-type': 'application/json' }
const disconnect: RequestListener = ({ socket }) => socket.destroy()
const echo: RequestListener = (request, response) => request.pipe(response)

it.each<[string, RequestListener]>([
  ['never responds', () => undefined],
  ['stalls in a JSON body', (_, response) => response.writeHead(200, json).write('{')],
  [
    'disconnects in a JSON body',
    (_, response) => response.writeHead(200, json).write('{', () => response.destroy()),
  ],
  ['redirects', (_, response) => response.writeHead(302, { location: '/other' }).end()],
])('the API client switches to another agent when the first one %s', async (_, broken) => {
  const transport = await transportTo([broken, (_, response) => response.end('ok')], { patienceMs: 1 })
  expect(await (await transport.send('/', {})).text()).toBe('ok')
})

it.each(['POST', 'PUT'])('the API client retries a %s with the same idempotency key', async (method) => {
  const first = vi.fn(disconnect)
  const second = vi.fn(echo)
  await (await transportTo([first, second])).send('/', { method })
  const keys = [first, second].map(({ mock }) => mock.lastCall?.[0].headers['idempotency-key'])
  expect(keys).toEqual([expect.any(String), keys[0]])
})

it('the API client treats a 404 on a retried DELETE as success, but not on the first attempt', async () => {
  const transport = await transportTo([disconnect, (_, response) => response.writeHead(404).end()])
  expect((await transport.send('/', { method: 'DELETE' })).status).toBe(204)
  expect((await transport.send('/', { method: 'DELETE' })).status).toBe(404)
})

it.each(['POST', 'DELETE'])(
  'the API client finds a reachable agent before it streams the body of a %s request',
  async (method) => {
    const transport = await transportTo([disconnect, echo])
    const response = await transport.send('/', { method, body: new Blob(['data']).stream() })
    expect(await response.text()).toBe('data')
  },
)

it('the API client reports an unknown outcome when a streamed upload loses its connection', async () => {
  const transport = await transportTo([
    (request, response) => void text(request).then((body) => (body ? response.destroy() : response.end())),
    echo,
  ])
  const sent = transport.send('/', { method: 'POST', body: new Blob(['data']).stream() })
  await expect(sent).rejects.toMatchObject({ code: 'outcome_unknown' })
})

it('the API client returns an HTTP error that arrives before the upload has finished', async () => {
  const transport = await transportTo([(_, response) => response.writeHead(413, json).end('{}')])
  const response = await transport.send('/', { method: 'POST', body: new Blob([Buffer.alloc(2 ** 25)]) })
  expect([response.status, await response.json()]).toEqual([413, {}])
})

it('the API client reuses one TCP connection for consecutive requests', async () => {
  const transport = await transportTo([({ socket }, response) => response.end(String(socket.remotePort))])
  const port = async () => (await transport.send('/', {})).text()
  expect(await port()).toBe(await port())
})

it('the API client stops retrying requests after close()', async () => {
  const transport: Transport = await transportTo([() => transport.close()], { patienceMs: 3600_000 })
  await expect(transport.send('/', {})).rejects.toMatchObject({ code: 'no_leader' })
})

it('the API client prints one notice for concurrent slow requests, and none while an agent unpacks an image', async () => {
  const notices = async (path: string) => {
    const onWait = vi.fn()
    const transport = new Transport({ addresses: cluster.agents.map(({ origin }) => origin), onWait })
    open.push(transport)
    vi.spyOn(transport.pool, 'request').mockReturnValue(new Promise(() => undefined))
    vi.useFakeTimers()
    for (const method of ['POST', 'POST']) void transport.send(`/api/v2/${path}`, { method })
    await vi.advanceTimersByTimeAsync(10_000)
    vi.useRealTimers()
    return onWait.mock.calls.length
  }
  expect([await notices('experiments'), await notices('image-uploads/a/import')]).toEqual([1, 0])
})

it('the API client accepts a stale response only if no other agent has a leader', async () => {
  const agent = async (handle: RequestListener) => {
    const server = createServer(handle).listen(0, '127.0.0.1')
    await once(server, 'listening')
    onTestFinished(() => void server.close().closeAllConnections())
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }
  const isolated = await agent((_, response) =>
    response.writeHead(200, { 'submarine-consistency': 'stale', 'submarine-age': '90' }).end('old'),
  )
  const hanging = await agent(() => undefined)
  const healthy = await agent((_, response) => response.end('new'))
  const read = async (...addresses: string[]) => {
    const onStale = vi.fn()
    const transport = new Transport({ addresses, onStale })
    open.push(transport)
    return [await (await transport.send('/api/v2/nodes', {})).text(), onStale.mock.calls]
  }
  expect(await read(isolated, hanging, healthy)).toEqual(['new', []])
  expect(await read(isolated, hanging)).toEqual(['old', [[90]]])
})

it('says what to do if a trusted certificate is for another host name', async () => {
  const site = await makeAuthority()
  const before = getCACertificates('default')
  onTestFinished(() => setDefaultCACertificates(before))
  setDefaultCACertificates([site.ca])
  const server = createTlsServer(await site.issue('ml.example.org')).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const publicOrigin = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  const client = clientWith({ addresses: [publicOrigin], publicOrigin, patienceMs: 0 })
  await expect(client.call('nodes.list', {})).rejects.toMatchObject({
    hint: expect.stringMatching(/for another host name.*cluster public --cert/),
  })
})
