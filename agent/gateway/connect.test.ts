import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { Agent, createServer as createHttpServer, get, type IncomingMessage } from 'node:http'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { buffer, text } from 'node:stream/consumers'
import { MessageChannel } from 'node:worker_threads'
import { Map as Rows } from 'immutable'
import { afterEach, expect, test, vi } from 'vitest'
import { AttemptPorts, TaskPorts } from '../node/attempt/task-ports.ts'
import { taskRow } from '../node/testing/rows.ts'
import { cleanUp, closed, Inbox, later, startAgent } from '../peers/testing/agent.ts'
import { alpn } from '../peers/tls.ts'
import type { NodeRow } from '../state/state.ts'
import { emptyState } from '../state/core/transaction.ts'
import { Connector, type ConnectorOptions } from './connect.ts'
import { onThisThread } from './testing/closed.ts'
import { Channel } from './threads/channel.ts'
import { GatewayThread } from './threads/gateway-thread.ts'
import type { CallMethods, MainMethods } from './threads/protocol.ts'
import { connectToTask } from './worker/tunnels.ts'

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
    return { ...agent, ports, connector, connect: connector.connect }
  }
  const near = await start(1)
  const far = await start(2)
  const network = { address: '127.0.0.1', isAlive: () => true, pids: async () => [] }
  const attempt = new AttemptPorts(async () => network)
  far.ports.add(task.id, 1, attempt, new AbortController().signal)
  const target = { task: task.id, attempt: 1, port: (server.address() as AddressInfo).port }
  return { near, far, target, accepted, attempt }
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

/** Connects from the first agent's gateway thread. `ordinary` has the tunnels on the second agent's main thread. */
async function betweenThreads(peer = 'current') {
  const world = await setUp()
  const { near, far, target } = world
  const { signal } = new AbortController()
  const methodsOf = ({ lend }: Connector): CallMethods => ({
    begin: vi.fn(),
    end: vi.fn(),
    connect: (to, port, isIndirect) => lend(to, port, signal, isIndirect),
  })
  const thread = new GatewayThread({ log: console, start: onThisThread }, methodsOf(far.connector), vi.fn())
  if (peer !== 'without direct tunnels') far.connector.serveDirect(far.listener.expected, thread)
  if (peer === 'behind a proxy') vi.spyOn(far.listener.expected, 'from').mockRejectedValue(new Error('late'))
  const { port1, port2 } = new MessageChannel()
  later(() => thread.close().then(() => port1.close()))
  const main = new Channel<MainMethods>(port1, {})
  void new Channel(port2, methodsOf(near.connector))
  const open = (port = target.port) => connectToTask(main, { ...target, port }, signal)
  return { ...world, open, ordinary: vi.spyOn(far.connector, 'accept').mock.calls }
}

test.each([
  ['current', 0],
  ['without direct tunnels', 1],
  ['behind a proxy', 1],
])("the gateway's thread reaches a task on a node that is %s", async (peer, count) => {
  const { open, accepted, ordinary } = await betweenThreads(peer)
  const data = randomBytes(300_000)
  const reply = buffer((await open()).end(data))
  const socket = await accepted.first()
  socket.pipe(socket)
  expect([(await reply).equals(data), ordinary.length]).toEqual([true, count])
  await expect(open(1)).rejects.toThrow()
})

test("a task's node still counts, cuts and drains the connections on the gateway's thread", async () => {
  const { open, accepted, attempt, far } = await betweenThreads()
  const first = await open()
  ;(await accepted.first()).write('four')
  await expect.poll(() => attempt.sent).toBe(4)
  attempt.pause()
  await closed(first)
  attempt.resume()
  const second = await open()
  far.connector.forget(1)
  await closed(second)
  const third = await open()
  const drained = attempt.drain(600_000, new AbortController().signal)
  expect(attempt.sent).toBeDefined()
  third.destroy()
  await drained
})

test('attack: a direct tunnel with the wrong key never reaches the task', async () => {
  const { open, near, accepted } = await betweenThreads()
  const request = near.peers.request.bind(near.peers)
  vi.spyOn(near.peers, 'request').mockImplementation(async (node, sent) => {
    const response = await request(node, sent)
    response.body.unshift('00')
    return response
  })
  await expect(open()).rejects.toThrow()
  expect(accepted.all).toEqual([])
})
