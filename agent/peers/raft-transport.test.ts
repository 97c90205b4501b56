import { once } from 'node:events'
import { connect, type TLSSocket } from 'node:tls'
import { afterEach, expect, test } from 'vitest'
import { encodeMessage, frame, type Message, type SnapshotMessage } from '../../raft/index.ts'
import { createCa } from '../pki/crypto/ca.ts'
import { setPeer } from './address-book.ts'
import { cleanUp, closed, credentialsOf, Inbox, later, startAgent, type TestAgent } from './testing/agent.ts'
import { alpn } from './tls.ts'

afterEach(cleanUp)

const heartbeat = (from: number, to: number, commit = 0): Message => ({
  type: 'heartbeat',
  from,
  to,
  term: 1,
  commit,
  read: 0,
})

const append = (bytes: number, index = 1): Message => ({
  type: 'append',
  from: 1,
  to: 2,
  term: 1,
  prevIndex: index - 1,
  prevTerm: 1,
  commit: 0,
  entries: [{ term: 1, index, kind: 'normal', data: new Uint8Array(bytes) }],
})

function inboxOf(agent: TestAgent): Inbox<Message> {
  const inbox = new Inbox<Message>()
  agent.transport.onMessage(inbox.add)
  return inbox
}

/** Starts two agents. Agent 1 knows the address of 2, and 2 learns the address of 1 from its connection. */
async function pair() {
  const two = await startAgent(2)
  const state = new Map([[2, `127.0.0.1:${two.port}`]])
  const one = await startAgent(1, { state })
  return { one, two, state }
}

test("delivers Raft messages in order in both directions, and learns the caller's address", async () => {
  const { one, two } = await pair()
  const atOne = inboxOf(one)
  const atTwo = inboxOf(two)
  one.transport.send([heartbeat(1, 2, 1), heartbeat(1, 2, 2), append(100_000)])
  expect((await atTwo.count(3)).map((m) => m.type)).toEqual(['heartbeat', 'heartbeat', 'append'])
  expect(await two.book.of(1)).toEqual([`127.0.0.1:${one.port}`])
  two.transport.send([heartbeat(2, 1, 9)])
  expect(await atOne.first()).toEqual(heartbeat(2, 1, 9))
})

test('drops a Raft message with a forged sender', async () => {
  const { one, two } = await pair()
  const atTwo = inboxOf(two)
  one.transport.send([heartbeat(3, 2)])
  await two.lines.with('the peer sent a misaddressed message (from member 3 to 2)')
  expect(atTwo.all).toEqual([])
})

test('refuses and logs a Raft connection that reaches the wrong member', async () => {
  const two = await startAgent(2)
  const one = await startAgent(1, { state: new Map([[3, `127.0.0.1:${two.port}`]]) })
  const atTwo = inboxOf(two)
  one.transport.send([{ ...heartbeat(1, 3) }])
  await one.lines.with('peer rejected: expected member 3, but reached member 2')
  expect(atTwo.all).toEqual([])
})

/** Opens a raw Raft connection with a valid certificate and sends `hello`. */
async function call(agent: TestAgent, hello: object | Buffer): Promise<TLSSocket> {
  const socket = connect({
    host: '127.0.0.1',
    port: agent.port,
    ...(await credentialsOf(2)),
    ALPNProtocols: [alpn.raft],
    checkServerIdentity: () => undefined,
  })
  socket.on('error', () => undefined)
  later(() => void socket.destroy())
  await once(socket, 'secureConnect')
  const text = Buffer.isBuffer(hello) ? hello : Buffer.from(JSON.stringify(hello))
  socket.write(Buffer.isBuffer(hello) ? hello : frame(text.length, (w) => w.raw(text)))
  return socket
}

const goodHello = { protocol: 1, cluster: 'c1', member: 2, address: '127.0.0.1:1' }
test.each([
  ['another protocol version', { ...goodHello, protocol: 2 }, 'protocol version mismatch (2 and 1)'],
  ['another cluster ID', { ...goodHello, cluster: 'c2' }, 'cluster ID mismatch (c2 and c1)'],
  [
    'a member ID that differs from the certificate',
    { ...goodHello, member: 3 },
    'the peer claims to be member 3, but its certificate is for member 2',
  ],
  ['an invalid hello message', { a: 1 }, 'invalid hello message'],
])('rejects a Raft handshake with %s, and reports why on both sides', async (_, hello, reason) => {
  const agent = await startAgent(1)
  const inbox = inboxOf(agent)
  const socket = await call(agent, hello)
  const answer = new Inbox<Buffer>()
  socket.on('data', answer.add)
  await closed(socket)
  expect(Buffer.concat(answer.all).toString()).toContain(reason)
  await agent.lines.with(reason)
  expect(inbox.all).toEqual([])
})

test('accepts a Raft connection from a newer agent only if both share a protocol version', async () => {
  const agent = await startAgent(1)
  const inbox = inboxOf(agent)
  const socket = await call(agent, { ...goodHello, protocol: 3, since: 1 })
  const payload = encodeMessage(heartbeat(2, 1, 5))
  socket.write(frame(payload.length, (w) => w.raw(payload)))
  expect(await inbox.first()).toEqual(heartbeat(2, 1, 5))
  await closed(await call(agent, { ...goodHello, protocol: 3, since: 2 }))
  await agent.lines.with('protocol version mismatch (3 and 1)')
})

const yearAgo = new Date(Date.now() - 400 * 86_400_000)
test.each([
  ['of another member', () => credentialsOf(3), 'expected member 2, but reached member 3'],
  ['of another cluster', () => credentialsOf(2, { cluster: 'c2' }), 'another cluster (c2)'],
  ['from another CA', async () => credentialsOf(2, { ca: await createCa('lab') }), 'self-signed'],
  ['that has expired', () => credentialsOf(2, { now: yearAgo }), 'expired'],
])('sends no Raft messages to a node with a certificate %s', async (_, credentials, reason) => {
  const other = await startAgent(2, { credentials: await credentials() })
  const one = await startAgent(1, { state: new Map([[2, `127.0.0.1:${other.port}`]]) })
  const messages = inboxOf(other)
  const snapshots = new Inbox<SnapshotMessage>()
  other.transport.onSnapshot(async (m) => snapshots.add(m))
  one.transport.send([heartbeat(1, 2)])
  await one.lines.with(reason)
  await expect(one.transport.sendSnapshot(snapshot(), () => oneOf(new Uint8Array(10)))).rejects.toThrow(
    reason,
  )
  expect([messages.all, snapshots.all]).toEqual([[], []])
})

test("rejects a known peer that reconnects with another member's certificate", async () => {
  const { one, two } = await pair()
  const atTwo = inboxOf(two)
  one.transport.send([heartbeat(1, 2)])
  await atTwo.first()
  // Agent 1 now presents the certificate of agent 3, but its hello still claims member 1.
  const swapped = await startAgent(1, {
    credentials: await credentialsOf(3),
    state: new Map([[2, `127.0.0.1:${two.port}`]]),
  })
  swapped.transport.send([heartbeat(1, 2, 9)])
  await two.lines.with('the peer claims to be member 1, but its certificate is for member 3')
  expect(atTwo.all).toEqual([heartbeat(1, 2)])
})

test.each([
  ['that is too long', Buffer.alloc(5000, 0xff)],
  ['that is damaged', Buffer.from([2, 0, 0, 0, 0, 0, 0, 0, 0x7b, 0x7d])],
])('closes a Raft connection on a handshake message %s', async (_, bytes) => {
  const agent = await startAgent(1)
  await closed(await call(agent, bytes))
  await agent.lines.with('dropped a connection from a member')
})

test('closes a Raft connection when the other node sends no handshake in time', async () => {
  const agent = await startAgent(1, { transport: { timeouts: { helloMs: 50 } } })
  await closed(await call(agent, Buffer.from([1])))
  await agent.lines.with('no hello message within 50 ms')
})

test('parses a handshake that arrives in two parts and is followed by a Raft message', async () => {
  const agent = await startAgent(1)
  const inbox = inboxOf(agent)
  const text = Buffer.from(JSON.stringify(goodHello))
  const hello = frame(text.length, (w) => w.raw(text))
  const socket = await call(agent, hello.subarray(0, 5))
  const payload = encodeMessage(heartbeat(2, 1, 5))
  const rest = [hello.subarray(5), frame(payload.length, (w) => w.raw(payload))]
  socket.write(Buffer.concat(rest))
  expect(await inbox.first()).toEqual(heartbeat(2, 1, 5))
})

test("learns a restarted member's new port from its incoming connection", async () => {
  const { one, two } = await pair()
  const first = inboxOf(two)
  one.transport.send([heartbeat(1, 2)])
  await first.first()
  await two.stop()
  await one.lines.with('cannot connect to a member')

  const again = await startAgent(2, { data: two.data })
  expect(again.port).not.toBe(two.port)
  const atAgain = inboxOf(again)
  const atOne = inboxOf(one)
  // Agent 2 still knows the address of 1, and its connection announces its own new address.
  again.transport.send([heartbeat(2, 1)])
  await atOne.first()
  one.transport.send([heartbeat(1, 2, 7)])
  await atAgain.first()
  expect((await one.book.of(2))[0]).toBe(`127.0.0.1:${again.port}`)
})

test('Raft reconnects after all node addresses change once set-peer is run on one node', async () => {
  const { one, two } = await pair()
  const before = inboxOf(two)
  one.transport.send([heartbeat(1, 2)])
  await before.first()
  await Promise.all([one.stop(), two.stop()])

  // Both agents restart on new ports, with stale addresses for each other.
  const old = new Map([
    [1, `127.0.0.1:${one.port}`],
    [2, `127.0.0.1:${two.port}`],
  ])
  const newOne = await startAgent(1, { data: one.data, state: old })
  const newTwo = await startAgent(2, { data: two.data, state: old })
  const atOne = inboxOf(newOne)
  const atTwo = inboxOf(newTwo)
  newOne.transport.send([heartbeat(1, 2)])
  newTwo.transport.send([heartbeat(2, 1)])
  await Promise.all([newOne, newTwo].map(({ lines }) => lines.with('cannot connect to a member')))
  expect([atOne.all, atTwo.all]).toEqual([[], []])

  await setPeer(newOne.data, 2, `127.0.0.1:${newTwo.port}`)
  // The next reconnect reads the file, and its hello updates the address on the other side.
  expect(await atTwo.first()).toEqual(heartbeat(1, 2))
  expect(await atOne.first()).toEqual(heartbeat(2, 1))
})

test('a Raft snapshot transfer runs alongside messages and ends only once the snapshot is stored', async () => {
  const { one, two } = await pair()
  const atTwo = inboxOf(two)
  const during = Promise.withResolvers<void>()
  const stored = Promise.withResolvers<void>()
  let received = 0
  two.transport.onSnapshot(async (m, data) => {
    expect(m.meta.index).toBe(10)
    for await (const chunk of data(0)) {
      received += chunk.length
      if (received >= 2 << 20) during.resolve()
    }
    await stored.promise
  })
  const gate = Promise.withResolvers<void>()
  async function* data() {
    for (let i = 0; i < 64; i++) {
      // Hold back the second half until a message has arrived during the transfer.
      if (i === 32) await gate.promise
      yield new Uint8Array(64 << 10)
    }
  }
  let done = false
  const sent = one.transport.sendSnapshot(snapshot(), data).then(() => (done = true))
  one.transport.send([heartbeat(1, 2, 3)])
  await Promise.all([during.promise, atTwo.first()])
  gate.resolve()
  one.transport.send([heartbeat(1, 2, 4)])
  await atTwo.count(2)
  expect(done).toBe(false)
  stored.resolve()
  await sent
  expect(received).toBe(4 << 20)
})

const snapshot = (from = 1): SnapshotMessage => ({
  type: 'snapshot',
  from,
  to: 2,
  term: 1,
  meta: {
    index: 10,
    term: 1,
    conf: { voters: [1, 2], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false },
    bytes: 4 << 20,
    crc32c: 0,
  },
})

async function* oneOf(bytes: Uint8Array) {
  yield bytes
}

test('a Raft snapshot transfer fails if the receiver rejects it or the sender is forged', async () => {
  const { one: sender, two } = await pair()
  const seen = new Inbox<SnapshotMessage>()
  two.transport.onSnapshot(async (m) => {
    seen.add(m)
    throw new Error('busy')
  })
  await expect(sender.transport.sendSnapshot(snapshot(), () => oneOf(new Uint8Array(10)))).rejects.toThrow()
  await expect(sender.transport.sendSnapshot(snapshot(3), () => oneOf(new Uint8Array(10)))).rejects.toThrow()
  await two.lines.with('the peer sent a misaddressed snapshot (from member 3 to 2)')
  expect(seen.all.map((m) => m.from)).toEqual([1])
})

test('resumes a snapshot transfer at the offset that the receiver requests', async () => {
  const { one, two } = await pair()
  const text = Buffer.from('the first half, the second half')
  const got: string[] = []
  two.transport.onSnapshot(async (_, data) => {
    for await (const piece of data(16)) got.push(Buffer.from(piece).toString())
  })
  await one.transport.sendSnapshot(snapshot(), (from) => oneOf(text.subarray(from)))
  expect(got).toEqual(['the second half'])
})

test('times out a snapshot transfer when the receiver stalls', async () => {
  const { one: sender, two } = await pair()
  two.transport.onSnapshot(() => new Promise(() => undefined))
  const stalling = await startAgent(1, {
    state: new Map([[2, `127.0.0.1:${two.port}`]]),
    transport: { timeouts: { snapshotIdleMs: 100 } },
  })
  await sender.stop()
  await expect(stalling.transport.sendSnapshot(snapshot(), () => oneOf(new Uint8Array(10)))).rejects.toThrow()
})

test('limits the Raft messages queued for a stalled node, and delivers the newest ones later', async () => {
  const limits = { maxQueuedBytes: 4 << 20, maxBufferedBytes: 1 << 20 }
  const sockets = new Inbox<TLSSocket>()
  const two = await startAgent(2)
  const atTwo = inboxOf(two)
  const accept = two.transport.accept.bind(two.transport)
  two.transport.accept = (socket, member) => {
    sockets.add(socket)
    accept(socket, member)
  }
  const one = await startAgent(1, {
    state: new Map([[2, `127.0.0.1:${two.port}`]]),
    transport: { limits },
  })
  one.transport.send([heartbeat(1, 2)])
  await atTwo.first()
  const socket = await sockets.first()
  socket.pause()
  for (let i = 1; i <= 400; i++) {
    one.transport.send([append(256 << 10, i)])
    await new Promise(setImmediate)
    const { bytes } = one.transport.waiting().get(2) ?? { bytes: 0 }
    // The bound covers the queue, the socket buffer and one batch whose last message exceeds the limit.
    expect(bytes).toBeLessThan((4 << 20) + (2 << 20) + (2 << 20))
  }
  socket.resume()
  await atTwo.until(() => atTwo.all.some((m) => m.type === 'append' && m.prevIndex === 399))
  const indexes = atTwo.all.flatMap((m) => (m.type === 'append' ? [m.prevIndex] : []))
  expect(indexes.length).toBeLessThan(400)
  expect(indexes).toEqual(indexes.toSorted((a, b) => a - b))
})
