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

/** A real core, which times out after eight ticks, whose time, timer and deferred work are moved by hand. */
function byHand(role: 'follower' | 'leader') {
  const one = new One({ config })
  if (role === 'leader') one.lead(2)
  const seen = { wakes: 0, told: 0, sent: [] as string[] }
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
  const clock = new Clock(member as unknown as Member, { timePassed: () => seen.told++, pump })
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
    /** The process does nothing meanwhile. */
    stall: (ms: number) => (now += ms),
    pass(ms: number) {
      for (const until = now + ms; now < until; runDeferred()) if (++now >= (timer?.at ?? Infinity)) fire()
    },
    /** From member 2. */
    hear(type: 'heartbeat' | 'heartbeatReply') {
      clock.step({ type, from: 2, to: 1, term: one.node.term, commit: 0, read: 0 })
      pump()
    },
  }
}

test('a follower that hears every heartbeat is never woken by its timer, and still hears that time passes', () => {
  const c = byHand('follower')
  for (let beat = 0; beat < 10; beat++) {
    c.pass(300)
    c.hear('heartbeat')
  }
  expect(c.seen).toEqual({ wakes: 0, told: 10, sent: [] })
})

test.each([1, 50, 99])(
  'a follower campaigns at the eighth tick after a heartbeat %i ms into one',
  (offset) => {
    const c = byHand('follower')
    c.pass(200 + offset)
    c.hear('heartbeat')
    c.pass(800)
    expect(c.seen.sent).toEqual(['1000 preVote'])
  },
)

test('a leader wakes for its heartbeats and to count who answers, and for no other tick', () => {
  const c = byHand('leader')
  for (let beat = 0; beat < 4; beat++) {
    c.pass(300)
    c.hear('heartbeatReply')
  }
  expect(c.seen.sent).toEqual(['300 heartbeat', '600 heartbeat', '900 heartbeat', '1200 heartbeat'])
  expect(c.seen.wakes).toBe(5)
})

test.each(['timer', 'heartbeat'])(
  'a follower that stood still does not campaign, when the %s comes first',
  (first) => {
    const c = byHand('follower')
    c.stall(10_000)
    if (first === 'heartbeat') for (let i = 0; i < 30; i++) c.hear('heartbeat')
    c.fire()
    if (first === 'timer') c.hear('heartbeat')
    c.runDeferred()
    expect(c.node.electionElapsed).toBe(2)
    expect(c.metrics.ticksDropped).toBe(100 - 3 - 2)
    expect(c.seen.sent).toEqual([])
  },
)

test('what has already arrived is heard before the tick that would start an election', () => {
  const c = byHand('follower')
  c.pass(799)
  c.stall(1)
  c.fire()
  c.hear('heartbeat')
  c.runDeferred()
  expect(c.node.role).toBe('follower')
  expect(c.seen.sent).toEqual([])
})

test.each([0, 300, 600, 900, 1200, 1500])(
  'a leader that stands still after %i ms sends a heartbeat at once',
  (ms) => {
    const c = byHand('leader')
    for (let at = 0; at < ms; at += 100) {
      c.pass(100)
      c.hear('heartbeatReply')
    }
    c.stall(10_000)
    c.fire()
    c.hear('heartbeatReply')
    c.runDeferred()
    expect(c.seen.sent.at(-1)).toBe(`${ms + 10_000} heartbeat`)
  },
)

test('a timer that fires a moment early is its tick, and the next one is not earlier for it', () => {
  const c = byHand('leader')
  c.pass(299)
  c.fire()
  c.runDeferred()
  c.pass(301)
  expect(c.seen.sent).toEqual(['299 heartbeat', '600 heartbeat'])
})

test('ticks that the core calls quiet send nothing and change no role, whatever came before', () => {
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

test('times shorter than a tick do not become none at all', () => {
  const { electionTicks, heartbeatTicks } = coreConfig(
    1,
    { ...defaultDriverOptions, tickMs: 50, electionMs: 60, heartbeatMs: 1 },
    1,
  )
  expect(heartbeatTicks).toBe(1)
  expect(electionTicks).toBeGreaterThan(heartbeatTicks)
})
