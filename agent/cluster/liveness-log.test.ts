import { afterEach, beforeEach, expect, it } from 'vitest'
import { render } from '../../contract/messages/cluster.ts'
import { World } from '../api/testing/world.ts'
import type { Chore } from '../cluster-interface/leader-chore.ts'
import { startLivenessLog } from './liveness-log.ts'

let world: World
let now: number
let log: Chore
beforeEach(async () => {
  world = await World.create(3)
  now = 0
  log = startLivenessLog(world.cluster, { warn: () => undefined }, () => now)
})
afterEach(async () => {
  log.stop()
  await world.close()
})

const setLiveness = (node: string, liveness: 'ready' | 'suspect' | 'unreachable', silent_ms = 0) =>
  world.log.liveness.set(node, { liveness, silent_ms, usage: null })
async function after(ms: number): Promise<void> {
  now += ms
  await log.reconcile()
}
const messages = () =>
  world.log.events
    .filter(({ code }) => /leader_changed|unreachable|returned/.test(code))
    .map(({ text }) => render(text))
const since = (node: string) => world.cluster.state().nodes.get(node)?.unreachable_since

it('logs each node outage and recovery once, and a flapping node once a minute', async () => {
  await after(0)
  setLiveness('node-2', 'suspect', 5_000)
  await after(1_000)
  expect(messages()).toEqual([])
  setLiveness('node-2', 'unreachable', 8_000)
  for (let n = 0; n < 5; n++) await after(1_000)
  expect(messages()).toEqual([expect.stringMatching(/^host-2 has been unreachable since 2026-03-01T08:/)])
  expect(since('node-2')).toMatch(/^2026-/)
  setLiveness('node-2', 'ready')
  for (let n = 0; n < 5; n++) await after(1_000)
  expect(messages()[1]).toMatch(/^host-2 is reachable again after \d+s$/)
  expect(since('node-2')).toBeNull()
  setLiveness('node-2', 'unreachable', 8_000)
  await after(30_000)
  expect(messages()).toHaveLength(2)
  await after(30_000)
  expect(messages()).toHaveLength(3)
})

it('waits a full timeout after an election before logging a node as reachable again', async () => {
  await after(0)
  setLiveness('node-3', 'unreachable', 9_000)
  await after(1_000)
  world.log.setLeader('node-2')
  await after(1_000)
  world.log.setLeader('node-1')
  setLiveness('node-3', 'ready')
  await after(0)
  await after(8_000)
  expect(messages()).toHaveLength(1)
  await after(2_000)
  expect(messages()).toHaveLength(2)
})

it('logs a leader change once, after the new leader has been stable for 2 s', async () => {
  await after(0)
  await after(2_000)
  expect(world.cluster.state().cluster.get('self')?.leader).toBe('node-1')
  const second = world.agents[1]
  if (!second) throw new Error('expected a second agent')
  const other = startLivenessLog(second, { warn: () => undefined }, () => now)
  world.log.setLeader('node-2')
  await other.reconcile()
  now += 1_999
  await other.reconcile()
  expect(messages()).toEqual([])
  for (let n = 0; n < 3; n++) {
    now += 1_000
    await other.reconcile()
  }
  expect(messages()).toEqual(['host-2 is the new leader (previously host-1)'])
  other.stop()
})

it('logs the replacement of a first leader that led for less than 2 s', async () => {
  await after(0)
  log.stop()
  log = startLivenessLog(world.agents[1] ?? expect.unreachable(), { warn: () => undefined }, () => now)
  world.log.setLeader('node-2')
  await after(0)
  await after(2_000)
  expect(messages()).toEqual(['host-2 is the new leader (previously host-1)'])
})
