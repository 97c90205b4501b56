import { beforeEach, describe, expect, it } from 'vitest'
import type { LossPolicy } from '../../../contract/index.ts'
import { World } from './testing/world.ts'

const lease = 600
const hour = 3600
let world: World

/** 50 tasks run on three voters, half of them with a lease of ten minutes; they would run for a day. */
beforeEach(() => {
  let drawn = 0
  world = new World(() => ((drawn = (drawn * 48271 + 11) % 2147483647), drawn / 2147483647))
  world.lasts = 86_400
  for (let at = 0; at < 50; at++) submit(`${at < 25 ? 'leased' : 'held'}${at}`)
  pass(60)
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

const running = () => world.hosts.flatMap((host) => [...host.running.keys()])
function pass(seconds: number): void {
  for (let at = 0; at < seconds; at++) world.tick()
}
/** No voter hears another one. */
const part = (link: 'up' | 'down') => world.hosts.forEach((host) => (host.link = link))

describe('fifty tasks without a leader', () => {
  it('go on for an hour, all of them, while a majority says that there is none; nothing is lost after it', () => {
    world.leading = false
    submit('held99')
    pass(hour)
    expect(running()).toHaveLength(50)
    world.leading = true
    pass(60)
    expect(world.told.filter((line) => !line.includes('held99'))).toEqual([])
    expect(running()).toHaveLength(51)
  })

  it('go on while all voters are out of touch for less than the lease', () => {
    world.leading = false
    part('down')
    pass(lease - 30)
    part('up')
    world.leading = true
    pass(120)
    expect(running()).toHaveLength(50)
    expect(world.told).toEqual([])
  })

  it('past the lease exactly those with one end, and each end is told once', () => {
    world.leading = false
    part('down')
    pass(2 * lease)
    expect(running().filter((task) => task.startsWith('leased'))).toEqual([])
    expect(running()).toHaveLength(25)
    part('up')
    world.leading = true
    pass(300)
    const ends = world.told.filter((line) => /^task\.(queued|failed|stopped|succeeded)/.test(line))
    expect(ends.toSorted()).toEqual([...new Set(ends)].toSorted())
    expect(ends).toHaveLength(25)
    expect(ends.every((line) => line.includes('leased'))).toBe(true)
    // Their node ended them so that they may start elsewhere, and they have.
    expect(running()).toHaveLength(50)
  })

  it('are taken over by agents that were killed and started again', () => {
    const before = running().toSorted()
    for (const host of world.hosts) host.kill()
    pass(20)
    for (const host of world.hosts) host.revive()
    pass(120)
    expect(running().toSorted()).toEqual(before)
    expect(world.told).toEqual([])
  })

  it('whose agents are dead and cut off: the watchdog ends those with a lease, in time', () => {
    world.leading = false
    part('down')
    for (const host of world.hosts) host.kill()
    pass(lease - 10)
    expect(running()).toHaveLength(50)
    pass(30)
    expect(running()).toHaveLength(25)
  })
})
