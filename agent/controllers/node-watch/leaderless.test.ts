import { beforeEach, describe, expect, it } from 'vitest'
import type { LossPolicy } from '../../../contract/index.ts'
import { World } from './testing/world.ts'

const lease = 600
const hour = 3600
let world: World

/** 50 tasks run on three voters, half of them with a lease of ten minutes; they would run for a day. */
beforeEach(() => {
  let seed = 0
  world = new World(() => ((seed = (seed * 48271 + 11) % 2147483647), seed / 2147483647))
  world.lasts = 86_400
  for (let at = 0; at < 50; at++) submit(`${at < 25 ? 'leased' : 'held'}${at}`)
  advanceSeconds(60)
  expect(running()).toHaveLength(50)
  world.told.length = 0
})

function submit(id: string): void {
  const loss_policy: LossPolicy = id.startsWith('leased')
    ? { kind: 'lease', seconds: lease }
    : { kind: 'hold' }
  const role = { replicas: 1, command: ['x'], env: {}, resources: { cpu: 0.1, memory: 1, gpu: 0, disk: 0 } }
  const spec = {
    name: id,
    type: 'script' as const,
    tags: [],
    roles: { worker: role },
    loss_policy,
    grace_seconds: 1,
  }
  world.propose({ type: 'workload.create', kind: 'experiment', id, spec, owner: 'admin' })
}

const running = () =>
  world.hosts.flatMap((host) =>
    [...host.running.values()].flatMap(({ task, isPaused }) => (isPaused ? [] : task)),
  )
function advanceSeconds(seconds: number): void {
  for (let at = 0; at < seconds; at++) world.tick()
}
/** Connects or disconnects all voters. */
const setLinks = (link: 'up' | 'down') => world.hosts.forEach((host) => (host.link = link))

describe('fifty tasks without a leader', () => {
  it('keeps all tasks running through an hour without a Raft leader if most nodes stay connected', () => {
    world.leading = false
    submit('held99')
    advanceSeconds(hour)
    expect(running()).toHaveLength(50)
    world.leading = true
    advanceSeconds(60)
    expect(world.told.filter((line) => !line.includes('held99'))).toEqual([])
    expect(running()).toHaveLength(51)
  })

  it('keeps all tasks running if a network partition ends before their leases expire', () => {
    world.leading = false
    setLinks('down')
    advanceSeconds(lease - 30)
    setLinks('up')
    world.leading = true
    advanceSeconds(120)
    expect(running()).toHaveLength(50)
    expect(world.told).toEqual([])
  })

  it('pauses only tasks with a lease during a long network partition, and resumes them afterwards', () => {
    world.leading = false
    setLinks('down')
    advanceSeconds(2 * lease)
    expect(running().filter((task) => task.startsWith('leased'))).toEqual([])
    expect(running()).toHaveLength(25)
    setLinks('up')
    world.leading = true
    advanceSeconds(300)
    expect(world.told).toHaveLength(25)
    expect(world.told.filter((line) => !line.startsWith('task.resumed leased'))).toEqual([])
    expect(running()).toHaveLength(50)
  })

  it('adopts running tasks after all agents are killed and restarted', () => {
    const before = running().toSorted()
    for (const host of world.hosts) host.kill()
    advanceSeconds(20)
    for (const host of world.hosts) host.revive()
    advanceSeconds(120)
    expect(running().toSorted()).toEqual(before)
    expect(world.told).toEqual([])
  })

  it('the watchdog pauses tasks whose lease expires while agents and network are down', () => {
    world.leading = false
    setLinks('down')
    for (const host of world.hosts) host.kill()
    advanceSeconds(lease - 10)
    expect(running()).toHaveLength(50)
    advanceSeconds(30)
    expect(running()).toHaveLength(25)
  })
})

it('resumes the paused tasks of a node that was cut off, if no other node could take them', () => {
  const [isolated, ...others] = world.hosts
  for (const { id } of others) world.propose({ type: 'node.cordon', node: id, reason: '' })
  if (isolated) isolated.link = 'down'
  advanceSeconds(lease + 60)
  expect(running().length).toBeLessThan(50)
  setLinks('up')
  advanceSeconds(10)
  expect(world.told.filter((line) => !line.startsWith('task.resumed leased'))).toEqual([])
  expect(running()).toHaveLength(50)
})
