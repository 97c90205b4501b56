import { expect, test } from 'vitest'
import { Clock } from './clock.ts'
import { defaultDriverOptions } from './driver-api.ts'
import type { Member } from './member.ts'
import { coreConfig } from './opening.ts'
import { One } from '../testing/one.ts'
import { Rng } from '../testing/rng.ts'
import type { Message } from '../core/types.ts'

const options = { ...defaultDriverOptions, tickMs: 100, heartbeatMs: 300, electionMs: 800 }
const config = { heartbeatTicks: 3, electionTicks: 8 }

/** Wraps a real core (election timeout: eight ticks) with a manual clock, timer and deferred queue. */
function manualClock(role: 'follower' | 'leader') {
  const one = new One({ config })
  if (role === 'leader') one.lead(2)
  const seen = { wakes: 0, timeUpdates: 0, sent: [] as string[] }
  let now = 0
  let timer: { at: number; f: () => void } | undefined
  const deferred: (() => void)[] = []
  const env = {
    now: () => now,
    after: (ms: number, f: () => void) => {
      timer = { at: now + ms, f }
      return () => (timer = undefined)
    },
    defer: (f: () => void) => void deferred.push(f),
  }
  const metrics = { ticksDropped: 0 }
  const member = { env, options, metrics, node: one.node, stopped: false, guard: (f: () => void) => f() }
  const pump = () => {
    for (const { to, type } of one.drain()) if (to === 3) seen.sent.push(`${now} ${type}`)
  }
  const clock = new Clock(member as unknown as Member, { timePassed: () => seen.timeUpdates++, pump })
  const fire = () => {
    const { f } = timer ?? {}
    timer = undefined
    seen.wakes++
    f?.()
  }
  const runDeferred = () => deferred.splice(0).forEach((f) => f())
  return {
    seen,
    metrics,
    node: one.node,
    fire,
    runDeferred,
    /** Advances time without running timers, as in a paused process. */
    stall: (ms: number) => (now += ms),
    pass(ms: number) {
      for (const until = now + ms; now < until; runDeferred()) if (++now >= (timer?.at ?? Infinity)) fire()
    },
    /** Delivers a message from member 2. */
    receive(type: 'heartbeat' | 'heartbeatReply') {
      clock.step({ type, from: 2, to: 1, term: one.node.term, commit: 0, read: 0 })
      pump()
    },
  }
}

test("a Raft follower's timer does not fire while heartbeats arrive", () => {
  const c = manualClock('follower')
  for (let beat = 0; beat < 10; beat++) {
    c.pass(300)
    c.receive('heartbeat')
  }
  expect(c.seen).toEqual({ wakes: 0, timeUpdates: 10, sent: [] })
})

test.each([1, 50, 99])(
  'starts a Raft election 8 clock ticks after the last heartbeat (offset: %i ms)',
  (offset) => {
    const c = manualClock('follower')
    c.pass(200 + offset)
    c.receive('heartbeat')
    c.pass(800)
    expect(c.seen.sent).toEqual(['1000 preVote'])
  },
)

test("a Raft leader's timer fires only for heartbeats and quorum checks", () => {
  const c = manualClock('leader')
  for (let beat = 0; beat < 4; beat++) {
    c.pass(300)
    c.receive('heartbeatReply')
  }
  expect(c.seen.sent).toEqual(['300 heartbeat', '600 heartbeat', '900 heartbeat', '1200 heartbeat'])
  expect(c.seen.wakes).toBe(5)
})

test.each(['timer', 'heartbeat'])(
  'starts no Raft election after a process pause when the %s is handled first',
  (first) => {
    const c = manualClock('follower')
    c.stall(10_000)
    if (first === 'heartbeat') for (let i = 0; i < 30; i++) c.receive('heartbeat')
    c.fire()
    if (first === 'timer') c.receive('heartbeat')
    c.runDeferred()
    expect(c.node.electionElapsed).toBe(2)
    expect(c.metrics.ticksDropped).toBe(100 - 3 - 2)
    expect(c.seen.sent).toEqual([])
  },
)

test('starts no Raft election when a heartbeat arrives exactly at the timeout', () => {
  const c = manualClock('follower')
  c.pass(799)
  c.stall(1)
  c.fire()
  c.receive('heartbeat')
  c.runDeferred()
  expect(c.node.role).toBe('follower')
  expect(c.seen.sent).toEqual([])
})

test.each([0, 300, 600, 900, 1200, 1500])(
  'a Raft leader sends a heartbeat right after a process pause (paused at %i ms)',
  (ms) => {
    const c = manualClock('leader')
    for (let at = 0; at < ms; at += 100) {
      c.pass(100)
      c.receive('heartbeatReply')
    }
    c.stall(10_000)
    c.fire()
    c.receive('heartbeatReply')
    c.runDeferred()
    expect(c.seen.sent.at(-1)).toBe(`${ms + 10_000} heartbeat`)
  },
)

test('a Raft leader keeps the heartbeat schedule when a timer fires slightly early', () => {
  const c = manualClock('leader')
  c.pass(299)
  c.fire()
  c.runDeferred()
  c.pass(301)
  expect(c.seen.sent).toEqual(['299 heartbeat', '600 heartbeat'])
})

test('a Raft node correctly predicts for how many clock ticks it will be idle', () => {
  const rng = new Rng(1)
  const voters = [1, 2, 3]
  const all = voters.map((id) => new One({ id, conf: { voters }, config, rng: () => rng.float() }))
  const wire: Message[] = []
  const quietAs = new Set<string>()
  for (let round = 0; round < 20_000; round++) {
    const one = rng.pick(all)
    const { role, quietTicks } = one.node
    if (quietTicks) quietAs.add(role)
    if (one.tick(quietTicks).length || one.node.role !== role) expect.fail(`round ${round}: a ${role} acted`)
    wire.push(...one.tick())
    for (const message of wire.splice(0, rng.between(0, 12)))
      if (rng.float() < 0.9) wire.push(...(all[message.to - 1]?.step(message) ?? []))
  }
  expect(quietAs).toEqual(new Set(['follower', 'preCandidate', 'candidate', 'leader']))
})

test('rounds a very short Raft timer interval up to one clock tick', () => {
  const { electionTicks, heartbeatTicks } = coreConfig(
    1,
    { ...defaultDriverOptions, tickMs: 50, electionMs: 60, heartbeatMs: 1 },
    1,
  )
  expect(heartbeatTicks).toBe(1)
  expect(electionTicks).toBeGreaterThan(heartbeatTicks)
})
