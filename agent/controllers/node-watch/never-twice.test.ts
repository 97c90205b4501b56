import { describe, expect, it } from 'vitest'
import { afflicted, disturb, flickering, outOfTouch, run } from './testing/story.ts'
import type { World } from './testing/world.ts'
import type { Faults } from './testing/host.ts'

// These tests plant bugs. `npm run simulate -- --check never-twice` checks the code without them.
describe('the never-twice check', () => {
  it.each<[string, Faults, (world: World) => void]>([
    ['without the lease watchdog', { noWatchdog: true }, afflicted((host) => host.kill())],
    [
      'if nodes trust a stale leader',
      { gullible: true },
      afflicted((host) => {
        host.link = 'deposed'
        host.deposedAt ||= 1_030
      }),
    ],
    ['if the leader ignores lease renewals by other voters', { forgetful: true }, outOfTouch],
    ['if nodes never stop replaced attempts', { stubborn: true }, disturb],
    [
      'if the leader does not wait for leases to expire',
      { impatient: true },
      afflicted((host) => (host.link = 'down')),
    ],
  ])(
    'the failure simulation detects two copies of a task running at once %s',
    (_, faults, scenario) => {
      const found = Array.from({ length: 400 }, (__, seed) => seed + 1).find(
        (seed) => run(seed, faults, scenario).overlaps.length > 0,
      )
      expect(found).toBeDefined()
    },
    600_000,
  )

  it('a late decision to replace an attempt does not apply after the attempt has been resumed', () => {
    const overlaps = (seed: number, faults: Faults) => run(seed, faults, flickering).overlaps
    const seeds = Array.from({ length: 400 }, (_, seed) => seed + 1)
    const seed = seeds.find((one) => overlaps(one, { careless: true }).length > 0)
    expect(seed && overlaps(seed, {})).toEqual([])
  }, 600_000)
})
