import { describe, expect, it } from 'vitest'
import { afflicted, disturb, outOfTouch, run } from './testing/story.ts'
import type { World } from './testing/world.ts'
import type { Faults } from './testing/host.ts'

// That nothing does is shown by `npm run simulate -- --check never-twice`.
describe('a task would run twice at once', () => {
  it.each<[string, Faults, (world: World) => void]>([
    ['without the lease watchdog', { noWatchdog: true }, afflicted((host) => host.kill())],
    [
      'with nodes that believe a deposed leader',
      { gullible: true },
      afflicted((host) => {
        host.link = 'deposed'
        host.deposedAt ||= 1_030
      }),
    ],
    ['with a leader that asks no voter whether a lease was renewed', { forgetful: true }, outOfTouch],
    ['for good, with hosts that go on with what was replaced', { stubborn: true }, disturb],
    [
      'with a leader that waits for no lease to end',
      { impatient: true },
      afflicted((host) => (host.link = 'down')),
    ],
  ])(
    '%s: the check sees it',
    (_, faults, happens) => {
      const found = Array.from({ length: 400 }, (__, seed) => seed + 1).find(
        (seed) => run(seed, faults, happens).overlaps.length > 0,
      )
      expect(found).toBeDefined()
    },
    600_000,
  )
})
