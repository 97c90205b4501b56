import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { ProblemError, type Usage } from '../../contract/index.ts'
import type { NodeLiveness, PeerHandler, PeerRequest, PeerResponse } from '../cluster-interface/cluster.ts'
import { Heartbeat } from './heartbeat.ts'
import { judge, Ledger } from './liveness.ts'
import { Lines } from './testing/agent.ts'

const usageOf = (load1: number): Usage => ({
  at: '2026-01-31T12:00:00Z',
  cpu_percent: 1,
  memory_used: 1,
  memory_total: 2,
  disk_free: 1,
  disk_total: 2,
  load1,
  disk_low: false,
  gpus: [],
})

test.each([
  [0, false, 'ready'],
  [3_999, false, 'ready'],
  [4_000, false, 'suspect'],
  [7_999, false, 'suspect'],
  [8_000, false, 'unreachable'],
  [100, true, 'suspect'],
  [50_000, true, 'suspect'],
] as const)(
  'classifies a node with no heartbeat for %i ms (restarting: %s) as %s',
  (elapsedMs, restarting, expected) => {
    expect(judge(elapsedMs, restarting)).toBe(expected)
  },
)

const livenessIn = (table: ReadonlyMap<string, NodeLiveness>) =>
  Object.fromEntries([...table].map(([node, row]) => [node, row.liveness]))

test('the leader assumes that a newly seen node is ready until its heartbeat times out', () => {
  const none = new Map<string, number>()
  const ledger = new Ledger(
    new Map([['a', { liveness: 'unreachable', silent_ms: 99_000, usage: usageOf(1) }]]),
  )
  expect(ledger.table(['a', 'b'], 1_000, none).get('a')).toEqual({
    liveness: 'ready',
    silent_ms: 0,
    usage: usageOf(1),
  })
  ledger.heard('a', 6_000, null)
  expect(ledger.table(['a'], 6_000, none).get('a')?.usage).toEqual(usageOf(1))
  expect(livenessIn(ledger.table(['a', 'b', 'c'], 6_500, none))).toEqual({
    a: 'ready',
    b: 'suspect',
    c: 'ready',
  })
  expect(ledger.table(['b'], 9_000, none).get('b')?.silent_ms).toBe(8_000)
})

/** Returns how many of 20 nodes are unreachable in each second. `sendsHeartbeat` selects the live ones. */
function lostOfTwenty(seconds: number, sendsHeartbeat: (node: number, second: number) => boolean): number[] {
  const nodes = Array.from({ length: 20 }, (_, at) => String(at))
  const ledger = new Ledger(new Map())
  return Array.from({ length: seconds + 1 }, (_, second) => {
    for (const node of nodes)
      if (sendsHeartbeat(Number(node), second)) ledger.heard(node, second * 1000, null)
    const table = ledger.table(nodes, second * 1000, new Map())
    return [...table.values()].filter(({ liveness }) => liveness === 'unreachable').length
  })
}

test('marks no node unreachable during a short outage of most nodes', () => {
  expect(Math.max(...lostOfTwenty(40, (node, second) => node < 5 || second > 5 + node))).toBe(0)
})

test('marks nodes unreachable after 30 s in a mass outage, and a single node after 8 s', () => {
  const lost = lostOfTwenty(50, (node, second) => node < 4 || (node === 4 && second <= 40))
  expect([lost[29], lost[30], lost[47], lost[48]]).toEqual([0, 15, 15, 16])
})

test('marks nodes unreachable after the usual 8 s when only half of them stop responding', () => {
  expect(lostOfTwenty(8, (node) => node < 10).slice(7)).toEqual([0, 10])
})

/** Agents that call each other's handlers directly and share a fake clock. */
class World {
  now = 0
  leader: string | null = 'a'
  readonly down = new Set<string>()
  /** Requests to these nodes hang until the caller aborts them. */
  readonly hanging = new Set<string>()
  readonly tables = new Map<string, ReadonlyMap<string, NodeLiveness>>()
  readonly requests: string[] = []
  readonly learned = new Map<string, ReadonlyMap<number, string>>()
  readonly hints: string[] = []
  readonly #handlers = new Map<string, PeerHandler>()
  readonly beats: Record<string, Heartbeat>

  constructor(usage: (node: string) => Usage = () => usageOf(1)) {
    const nodes = ['a', 'b', 'c']
    this.beats = Object.fromEntries(
      nodes.map((self) => [
        self,
        new Heartbeat({
          peers: {
            request: (to, request) => this.#deliver(self, to, request),
            serve: (_, handler) => void this.#handlers.set(self, handler),
            setLiveness: (table) => void this.tables.set(self, table),
          },
          self,
          leader: () => this.leader,
          nodes: () => nodes,
          voters: () => nodes,
          usage: () => usage(self),
          addresses: {
            learned: () => this.learned.get(self) ?? new Map<number, string>(),
            hint: (member, address) => this.hints.push(`${self}: ${member} at ${address}`),
          },
          clock: () => this.now,
          log: new Lines().log,
        }),
      ]),
    )
  }

  /** Advances one second and sends a heartbeat from each running agent. */
  async second(): Promise<void> {
    this.now += 1_000
    for (const [node, heartbeat] of Object.entries(this.beats))
      if (!this.down.has(node)) await heartbeat.beat()
  }

  async seconds(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await this.second()
  }

  seenBy(node: string): Record<string, string> {
    return livenessIn(this.tables.get(node) ?? new Map<string, NodeLiveness>())
  }

  async #deliver(from: string, to: string, request: PeerRequest): Promise<PeerResponse> {
    this.requests.push(`${from}→${to}`)
    const handler = this.#handlers.get(to)
    if (this.hanging.has(to))
      await new Promise((_, reject) => request.signal?.addEventListener('abort', reject, { once: true }))
    if (this.down.has(to) || !handler) throw new ProblemError('node_unreachable')
    let answer = ''
    const response = { setHeader: () => undefined, end: (body: string) => (answer = body) }
    const incoming = Readable.from([Buffer.from(request.body as string)])
    await handler(from, incoming as Parameters<PeerHandler>[1], response as never)
    return { status: 200, headers: {}, body: Readable.from([Buffer.from(answer)]) }
  }
}

const all = (liveness: string) => ({ a: liveness, b: liveness, c: liveness })

test('the leader sends the health and resource usage of all nodes to every node', async () => {
  const world = new World((node) => usageOf(node.charCodeAt(0)))
  await world.seconds(3)
  for (const node of ['a', 'b', 'c']) expect(world.seenBy(node)).toEqual(all('ready'))
  expect(world.tables.get('c')?.get('b')?.usage?.load1).toBe('b'.charCodeAt(0))
})

test('marks a node without heartbeats as suspect, then unreachable, and ready on its return', async () => {
  const world = new World()
  await world.seconds(2)
  world.down.add('c')
  await world.seconds(3)
  expect(world.seenBy('b').c).toBe('ready')
  await world.second()
  expect(world.seenBy('b').c).toBe('suspect')
  await world.seconds(4)
  expect(world.seenBy('b')).toEqual({ a: 'ready', b: 'ready', c: 'unreachable' })
  world.down.delete('c')
  await world.second()
  await world.second()
  expect(world.seenBy('b')).toEqual(all('ready'))
})

test('node health is unknown without a leader, and resets to ready after an election', async () => {
  const world = new World()
  await world.seconds(3)
  world.leader = null
  await world.second()
  expect(world.seenBy('b')).toEqual(all('unknown'))
  expect(world.tables.get('b')?.get('c')).toEqual({ liveness: 'unknown', silent_ms: null, usage: usageOf(1) })
  world.down.add('a')
  const answering = async () => {
    await world.second()
    return [...(world.tables.get('b') ?? [])].map(([node, { answers }]) => `${node} ${answers}`)
  }
  await expect.poll(answering, { interval: 1 }).toEqual(['a false', 'b true', 'c true'])
  world.leader = 'b'
  await world.second()
  expect(world.seenBy('c')).toEqual(all('ready'))
  await world.seconds(8)
  expect(world.seenBy('c')).toEqual({ a: 'unreachable', b: 'ready', c: 'ready' })
})

test('without a leader, a node still shows its own usage and that of the nodes that reach it', async () => {
  let load = 1
  const world = new World(() => usageOf(load))
  await world.seconds(2)
  world.leader = null
  world.down.add('a')
  load = 2
  const loads = async () => {
    await world.second()
    return [...(world.tables.get('b')?.values() ?? [])].map(({ usage }) => usage?.load1)
  }
  await expect.poll(loads, { interval: 1 }).toEqual([1, 2, 2])
})

test('shows the health of all nodes as unknown 4 s after the leader stops responding', async () => {
  const world = new World()
  await world.seconds(2)
  world.down.add('a')
  world.requests.length = 0
  await world.seconds(3)
  expect(world.seenBy('b')).toEqual(all('ready'))
  expect(world.requests).toContain('b→c')
  await world.second()
  expect(world.seenBy('b')).toEqual(all('unknown'))
})

test('waits a minute before marking a restarting node unreachable, even with a new leader', async () => {
  const world = new World()
  await world.seconds(2)
  await world.beats['c']?.announceRestart()
  world.down.add('c')
  await world.second()
  expect(world.seenBy('b').c).toBe('suspect')
  world.leader = 'b'
  await world.seconds(58)
  expect(world.seenBy('a').c).toBe('suspect')
  await world.seconds(2)
  expect(world.seenBy('a').c).toBe('unreachable')
  world.down.delete('c')
  await world.second()
  await world.second()
  expect(world.seenBy('a').c).toBe('ready')
})

test('does not mark nodes unreachable after the leader itself was paused', async () => {
  const world = new World()
  await world.seconds(2)
  world.now += 30_000
  await world.second()
  expect(world.seenBy('a')).toEqual(all('ready'))
})

test('a node sends heartbeats even when measuring its resource usage fails', async () => {
  const world = new World(() => {
    throw new Error('no tool')
  })
  await world.seconds(3)
  expect(world.seenBy('c')).toEqual(all('ready'))
  expect(world.tables.get('c')?.get('b')?.usage).toBeNull()
})

test('agents exchange discovered node addresses in heartbeats', async () => {
  const world = new World()
  world.learned.set('a', new Map([[3, '10.0.0.3:1']])).set('b', new Map([[4, '10.0.0.4:1']]))
  await world.second()
  expect(world.hints.toSorted()).toEqual(['a: 4 at 10.0.0.4:1', 'b: 3 at 10.0.0.3:1', 'c: 3 at 10.0.0.3:1'])
})

test('a new leader marks the old leader unreachable on time, even if a heartbeat hangs', async () => {
  const world = new World()
  await world.seconds(2)
  world.hanging.add('a')
  world.now += 1_000
  const { b } = world.beats
  const waiting = b?.beat()
  await Promise.resolve()
  world.now += 1_500
  world.leader = 'b'
  await b?.leaderChanged()
  await waiting
  for (let seconds = 0; seconds < 8; seconds++) {
    world.now += 1_000
    await b?.beat()
  }
  expect(world.seenBy('b').a).toBe('unreachable')
})
