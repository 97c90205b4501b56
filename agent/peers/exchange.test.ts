import { once } from 'node:events'
import { Agent, createServer } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { afterEach, expect, test } from 'vitest'
import type { PeerRequest } from '../cluster-interface/cluster.ts'
import { exchange, readWhole } from './exchange.ts'
import { cleanUp, later } from './testing/agent.ts'

afterEach(cleanUp)

/** A server that answers the first request of each connection and resets the connection on the second. */
async function resettingServer() {
  const requests: string[] = []
  const seen = new WeakSet<Socket>()
  const server = createServer((request, response) => {
    requests.push(`${request.method}`)
    if (seen.has(request.socket)) return void request.socket.resetAndDestroy()
    seen.add(request.socket)
    response.end('answer')
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const agent = new (class extends Agent {
    override createConnection = () => connect(port, '127.0.0.1')
  })({ keepAlive: true })
  later(() => {
    agent.destroy()
    server.closeAllConnections()
    server.close()
  })
  const send = async (request: Pick<PeerRequest, 'method' | 'body'>) =>
    text((await exchange(agent, 'host', 'node-2', { path: '/', ...request })).body)
  return { send, requests }
}

test.each([{ method: 'GET' }, { method: 'DELETE' }, { method: 'PUT', body: 'all of it' }] as const)(
  'retries a $method request between agents when a keep-alive connection is reset',
  async (request) => {
    const { send, requests } = await resettingServer()
    expect([await send(request), await send(request)]).toEqual(['answer', 'answer'])
    expect(requests).toHaveLength(3)
  },
)

test.each([
  ['a POST', () => ({ method: 'POST', body: 'add one' }) as const],
  ['a PUT with a streamed body', () => ({ method: 'PUT', body: Readable.from(['x']) }) as const],
])('does not retry %s between agents after a connection reset', async (_, request) => {
  const { send, requests } = await resettingServer()
  await send(request())
  await expect(send(request())).rejects.toMatchObject({ code: 'node_unreachable' })
  expect(requests).toHaveLength(2)
})

test("reads another agent's response until its end, the size limit, a timeout or an error", async () => {
  const streamOf = (...parts: string[]) => {
    const body = new PassThrough()
    for (const part of parts) body.write(part)
    return body
  }
  expect(await readWhole(streamOf('one ', 'two').end(), 100)).toBe('one two')
  expect(await readWhole(streamOf('too long'), 3)).toBe('too long')
  expect(await readWhole(streamOf('half'), 100, 5)).toBe('half')
  const broken = streamOf('half')
  const read = readWhole(broken, 100)
  await once(broken, 'data')
  broken.destroy(new Error('reset'))
  expect(await read).toBe('half')
  expect(await readWhole(broken, 100)).toBe('')
})
