import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { Agent, createServer as createHttpServer, get, type IncomingMessage } from 'node:http'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { buffer, text } from 'node:stream/consumers'
import { Map as Rows } from 'immutable'
import { afterEach, expect, test, vi } from 'vitest'
import { AttemptPorts, TaskPorts } from '../node/attempt/task-ports.ts'
import { taskRow } from '../node/testing/rows.ts'
import { cleanUp, closed, Inbox, later, startAgent } from '../peers/testing/agent.ts'
import { alpn } from '../peers/tls.ts'
import type { NodeRow } from '../state/state.ts'
import { emptyState } from '../state/transaction.ts'
import { Connector, type ConnectorOptions } from './connect.ts'

afterEach(cleanUp)

const task = taskRow({ node: 'node-2', state: 'Running' })
const state = {
  ...emptyState,
  tasks: Rows([[task.id, task]]),
  nodes: Rows([1, 2].map((member) => [`node-${member}`, { member, name: `host-${member}` } as NodeRow])),
}

/** Starts two agents. The second runs a task in which `server` listens. */
async function setUp(
  server: Server = createServer({ allowHalfOpen: true }),
  more: Partial<ConnectorOptions> = {},
) {
  const accepted = new Inbox<Socket>()
  server.on('connection', (socket) => accepted.add(socket.on('error', () => undefined)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  later(() => void server.close())
  const book = new Map<number, string>()
  const start = async (member: number) => {
    const agent = await startAgent(member, {
      state: book,
      listener: {
        maxSocketsPerMember: 4,
        wire: {
          [alpn.peer]: (socket, from) => agent.peers.accept(socket, from),
          [alpn.tunnel]: (socket, from) => void connector.accept(socket, from),
        },
      },
    })
    book.set(member, `127.0.0.1:${agent.port}`)
    const ports = new TaskPorts()
    const cluster = { self: { node: `node-${member}`, member }, state: () => state, peers: agent.peers }
    const connector: Connector = new Connector({
      cluster,
      self: agent.self,
      addresses: agent.book,
      ports,
      ...more,
    })
    later(() => connector.close())
    return { ...agent, ports, connect: connector.connect }
  }
  const [near, far] = [await start(1), await start(2)]
  const network = { address: '127.0.0.1', isAlive: () => true, pids: async () => [] }
  far.ports.add(task.id, 1, new AttemptPorts(async () => network), new AbortController().signal)
  const target = { task: task.id, attempt: 1, port: (server.address() as AddressInfo).port }
  return { near, far, target, accepted }
}

test('carries data both ways through a TCP tunnel to a task, and forwards a half-close', async () => {
  const { near, target, accepted } = await setUp()
  const stream = await near.connect(target)
  const data = randomBytes(3_000_000)
  const reply = buffer(stream.end(data))
  const socket = await accepted.first()
  const chunks: Buffer[] = []
  await once(
    socket.on('data', (chunk: Buffer) => chunks.push(chunk)),
    'end',
  )
  socket.end(Buffer.concat(chunks))
  expect((await reply).equals(data)).toBe(true)
})

test('applies backpressure to the task when the tunnel client does not read', async () => {
  const { near, target, accepted } = await setUp()
  const stream = await near.connect(target)
  const socket = await accepted.first()
  socket.write(Buffer.alloc(64 << 20))
  await vi.waitUntil(() => stream.readableLength >= stream.readableHighWaterMark)
  // A round trip on another tunnel gives the first one time to overrun its buffer.
  await near.connect(target)
  expect(stream.readableLength).toBeLessThan(1 << 20)
  expect(socket.writableLength).toBeGreaterThan(0)
})

test('reports ECONNRESET at one end of a tunnel to a task when the other end aborts', async () => {
  const { near, target, accepted } = await setUp()
  const first = await near.connect(target)
  const reset = once(await accepted.first(), 'error')
  first.destroy()
  expect(await reset).toMatchObject([{ code: 'ECONNRESET' }])
  const second = await near.connect(target)
  ;(await accepted.count(2))[1]?.resetAndDestroy()
  await expect(text(second)).rejects.toMatchObject({ code: 'ECONNRESET' })
})

test('reuses one tunnel to a task for several keep-alive HTTP requests', async () => {
  const { near, target, accepted } = await setUp(createHttpServer((_, response) => response.end('hello')))
  const agent = new Agent({ keepAlive: true, timeout: 4000 })
  agent.createConnection = (_, done) => void near.connect(target).then((stream) => done?.(null, stream))
  for (let count = 0; count < 3; count++) {
    const [response] = (await once(get({ agent }), 'response')) as [IncomingMessage]
    expect(await text(response)).toBe('hello')
  }
  expect(accepted.all).toHaveLength(1)
  agent.destroy()
})

test('explains why a tunnel to a task fails: wrong attempt, closed port or unreachable node', async () => {
  const { near, far, target } = await setUp()
  for (const agent of [near, far]) {
    await expect(agent.connect({ ...target, attempt: 2 })).rejects.toThrow('is not running')
    await expect(agent.connect({ ...target, port: 1 })).rejects.toThrow(/port 1 of .*connection refused/)
  }
  await far.stop()
  await expect(near.connect(target)).rejects.toMatchObject({ code: 'node_unreachable' })
})

test('still serves other requests between agents when their TCP tunnel limit is reached', async () => {
  const { near, target } = await setUp(undefined, { maxTunnels: 6 })
  for (let count = 0; count < 6; count++) await near.connect(target)
  await expect(near.connect(target)).rejects.toMatchObject({ code: 'busy' })
  expect((await near.peers.request('node-2', { method: 'GET', path: '/tunnels/ping' })).status).toBe(200)
})

test.each(['near', 'far'] as const)(
  'closes a tunnel between agents at its %s end when the other agent stops responding',
  async (side) => {
    const world = await setUp(undefined, { pingMs: 100 })
    const stream = await world.near.connect(world.target)
    vi.spyOn(world[side].peers, 'request').mockReturnValue(new Promise(() => undefined))
    await Promise.all([closed(stream), closed(await world.accepted.first())])
  },
)
