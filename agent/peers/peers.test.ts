import { once } from 'node:events'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, expect, test } from 'vitest'
import { ProblemError } from '../../contract/index.ts'
import type { PeerHandler } from '../cluster-interface/cluster.ts'
import { cleanUp, Inbox, startAgent, type TestAgent } from './testing/agent.ts'

afterEach(cleanUp)

/** Starts two agents: `one` is the client and `two` is the server. */
async function pair(): Promise<{ one: TestAgent; two: TestAgent }> {
  const two = await startAgent(2)
  const one = await startAgent(1, { state: new Map([[2, `127.0.0.1:${two.port}`]]) })
  return { one, two }
}

const echo: PeerHandler = async (from, request, response) => {
  response.setHeader('x-from', from)
  response.end(`${request.method} ${request.url} ${await text(request)}`)
}

test('identifies the sender of a request between agents by its certificate', async () => {
  const { one, two } = await pair()
  two.peers.serve('/echo', echo)
  for (const body of ['hello', Buffer.from('hello'), Readable.from(['hel', 'lo'])]) {
    const answer = await one.peers.request('node-2', {
      method: 'POST',
      path: '/echo/a?b=1',
      headers: { 'x-from': 'node-9' },
      body,
    })
    expect([answer.status, answer.headers['x-from']]).toEqual([200, 'node-1'])
    expect(await text(answer.body)).toBe('POST /echo/a?b=1 hello')
  }
})

test("an agent rejects a removed node's new requests and ends those in progress", async () => {
  const members = new Set([1, 2])
  const two = await startAgent(2, { admits: (member) => members.has(member) })
  const one = await startAgent(1, { state: new Map([[2, `127.0.0.1:${two.port}`]]) })
  two.peers.serve('/echo', echo)
  two.peers.serve('/endless', async (_, _request, response) => void response.write('begun'))
  let removals = 0
  one.peers.onRemoved(() => removals++)
  const send = () => one.peers.request('node-2', { method: 'GET', path: '/echo' })
  await text((await send()).body)
  const { body } = await one.peers.request('node-2', { method: 'GET', path: '/endless' })
  const end = once(body, 'error')
  body.resume()

  members.delete(1)
  await expect(send()).rejects.toMatchObject({ code: 'removed' })
  expect(removals).toBe(1)
  two.peers.forget(1)
  await end
  await expect(send()).rejects.toMatchObject({ code: 'removed' })
})

test.each(['GET', 'HEAD'] as const)(
  'reuses one connection for consecutive %s requests between agents',
  async (method) => {
    const { one, two } = await pair()
    const ports = new Set<number | undefined>()
    two.peers.serve('/port', async (_, request, response) => {
      ports.add(request.socket.remotePort)
      response.writeHead(200, { 'x-size': 1 }).end()
    })
    for (let i = 0; i < 3; i++)
      await text((await one.peers.request('node-2', { method, path: '/port' })).body)
    expect(ports.size).toBe(1)
  },
)

test("an agent learns another node's address from that node's request", async () => {
  const { one, two } = await pair()
  two.peers.serve('/echo', echo)
  await one.peers.request('node-2', { method: 'GET', path: '/echo' })
  expect(await two.book.of(1)).toEqual([`127.0.0.1:${one.port}`])
})

test('routes a request between agents by the longest prefix of whole path segments', async () => {
  const { one, two } = await pair()
  const respondWith =
    (body: string): PeerHandler =>
    async (_, _request, response) =>
      void response.end(body)
  two.peers.serve('/a', respondWith('a'))
  two.peers.serve('/a/b/', respondWith('b'))
  const send = async (path: string) => text((await one.peers.request('node-2', { method: 'GET', path })).body)
  expect([await send('/a'), await send('/a/x'), await send('/a/b/c'), await send('/a?q')]).toEqual([
    'a',
    'a',
    'b',
    'a',
  ])
  await expect(send('/ab')).rejects.toMatchObject({ code: 'not_found' })
  expect(() => two.peers.serve('/a', respondWith('c'))).toThrow(/already has a handler/)
})

test('a failed request between agents returns the error code, hint and field errors', async () => {
  const { one, two } = await pair()
  two.peers.serve('/stale', async () => {
    throw new ProblemError('stale_attempt', 'attempt 2 runs', {
      hint: 'wait',
      errors: [{ pointer: '/a', message: 'b' }],
    })
  })
  for (const method of ['GET', 'POST'] as const)
    await expect(one.peers.request('node-2', { method, path: '/stale' })).rejects.toMatchObject({
      code: 'stale_attempt',
      message: 'attempt 2 runs',
      hint: 'wait',
      errors: [{ pointer: '/a', message: 'b' }],
    })
  await expect(one.peers.request('node-2', { method: 'HEAD', path: '/stale' })).rejects.toMatchObject({
    code: 'stale_attempt',
  })
})

test('an agent logs an unexpected error and returns the code "internal" to the calling agent', async () => {
  const { one, two } = await pair()
  two.peers.serve('/bug', async () => {
    throw new TypeError('oops')
  })
  await expect(one.peers.request('node-2', { method: 'GET', path: '/bug' })).rejects.toMatchObject({
    code: 'internal',
  })
  expect(await two.lines.with('request from another agent failed')).toContain('oops')
})

test('aborts an upload and returns the error when the receiving agent rejects it', async () => {
  const { one, two } = await pair()
  two.peers.serve('/full', async () => {
    throw new ProblemError('disk_low')
  })
  const endless = Readable.from(
    (function* () {
      for (;;) yield Buffer.alloc(65_536)
    })(),
  )
  const sent = one.peers.request('node-2', { method: 'PUT', path: '/full', body: endless })
  await expect(sent).rejects.toMatchObject({ code: 'disk_low' })
  if (!endless.closed) await once(endless, 'close').catch(() => undefined)
  expect(endless.destroyed).toBe(true)
})

test('aborts a response to another agent when the handler fails after sending the headers', async () => {
  const { one, two } = await pair()
  const headersArrived = Promise.withResolvers<void>()
  two.peers.serve('/half', async (_, _request, response) => {
    response.write('half')
    await headersArrived.promise
    throw new Error('disk error')
  })
  const { body } = await one.peers.request('node-2', { method: 'GET', path: '/half' })
  headersArrived.resolve()
  await expect(text(body)).rejects.toThrow()
})

test('an agent pauses its response when the calling agent stops reading', async () => {
  const { one, two } = await pair()
  let produced = 0
  two.peers.serve('/much', async (_, _request, response) => {
    const source = Readable.from(
      (function* () {
        for (; produced < 2000; produced++) yield Buffer.alloc(65_536)
      })(),
    )
    source.pipe(response)
  })
  const { body } = await one.peers.request('node-2', { method: 'GET', path: '/much' })
  // Wait until the source stalls. Only backpressure can stop it before its end.
  for (let last = -1; last !== produced; await pause(100)) last = produced
  expect(produced).toBeLessThan(1000)
  let bytes = 0
  for await (const chunk of body as AsyncIterable<Buffer>) bytes += chunk.length
  expect(bytes).toBe(2000 * 65_536)
})

test('cancelling a request between agents aborts it on both sides, even during the response', async () => {
  const { one, two } = await pair()
  const ended = new Inbox<string>()
  const began = new Inbox<string>()
  two.peers.serve('/', async (_, request, response) => {
    const path = request.url ?? ''
    response.once('close', () => ended.add(path))
    if (path === '/after') response.write('head')
    began.add(path)
  })
  const before = new AbortController()
  const waiting = one.peers.request('node-2', { method: 'GET', path: '/before', signal: before.signal })
  await began.first()
  before.abort(new Error('enough'))
  await expect(waiting).rejects.toThrow('enough')
  await ended.first()

  const after = new AbortController()
  const { body } = await one.peers.request('node-2', { method: 'GET', path: '/after', signal: after.signal })
  after.abort(new Error('enough'))
  await expect(text(body)).rejects.toThrow('enough')
  expect(await ended.count(2)).toEqual(['/before', '/after'])
  await expect(
    one.peers.request('node-2', { method: 'GET', path: '/never', signal: after.signal }),
  ).rejects.toThrow('enough')
  expect(began.all).toEqual(['/before', '/after'])
})

test('an agent closes its response when the calling agent discards the response body', async () => {
  const { one, two } = await pair()
  const ended = new Inbox<null>()
  two.peers.serve('/log', async (_, _request, response) => {
    response.once('close', () => ended.add(null))
    response.write('line\n')
  })
  const { body } = await one.peers.request('node-2', { method: 'GET', path: '/log' })
  await once(body, 'data')
  body.destroy()
  await ended.first()
})

test('a request to an unknown, stopped or unresponsive node fails with node_unreachable', async () => {
  const { one, two } = await pair()
  two.peers.serve('/slow', () => new Promise(() => undefined))
  const send = (node: string, timeoutMs = 5_000) =>
    one.peers.request(node, { method: 'GET', path: '/slow', timeoutMs })
  await expect(send('node-2', 50)).rejects.toMatchObject({
    code: 'node_unreachable',
    message: 'Node node-2 is unreachable: no response within 50 ms.',
  })
  await expect(send('node-3')).rejects.toMatchObject({ code: 'node_unreachable' })
  await expect(send('node-x')).rejects.toMatchObject({ code: 'node_unreachable' })
  await two.stop()
  await expect(send('node-2')).rejects.toMatchObject({ code: 'node_unreachable' })
})

test('sends no request to a node whose address now belongs to a different node', async () => {
  const two = await startAgent(2)
  const seen = new Inbox<string>()
  two.peers.serve('/', async (from, _request, response) => {
    seen.add(from)
    response.end()
  })
  const one = await startAgent(1, { state: new Map([[3, `127.0.0.1:${two.port}`]]) })
  await expect(one.peers.request('node-3', { method: 'GET', path: '/' })).rejects.toMatchObject({
    code: 'node_unreachable',
    message: expect.stringContaining('reached member 2') as unknown,
  })
  expect(seen.all).toEqual([])
})

test('retries an idempotent request after the receiving agent restarts', async () => {
  const { one, two } = await pair()
  two.peers.serve('/echo', echo)
  const get = async () => text((await one.peers.request('node-2', { method: 'GET', path: '/echo' })).body)
  await get()
  const { port, data } = two
  await two.stop()
  const again = await startAgent(2, { port, data })
  again.peers.serve('/echo', echo)
  expect(await get()).toBe('GET /echo ')
})

test('an agent exposes the health of all nodes and notifies listeners of updates', async () => {
  const { one } = await pair()
  let notifications = 0
  const stop = one.peers.onLiveness(() => notifications++)
  const table = new Map([['node-1', { liveness: 'ready', silent_ms: 0, usage: null } as const]])
  one.peers.setLiveness(table)
  expect([one.peers.liveness(), notifications]).toEqual([table, 1])
  stop()
  one.peers.setLiveness(new Map())
  expect(notifications).toBe(1)
})
