import { expect, test } from 'vitest'
import { SendWindow } from './send-window.ts'

test.each([
  [10, 1],
  [100, 20],
  [10_000, 1],
])(
  'a transfer fills a link of %d Mbit/s with a round trip of %d ms, but not its queue',
  (megabits, roundTrip) => {
    const window = new SendWindow()
    const bytesPerMs = megabits * 125
    const arrived = [] as number[]
    let queued = 0
    let longest = 0
    let total = 0
    for (let now = 0; now < 5000; now++) {
      if (now >= roundTrip) window.acknowledge(arrived[now - roundTrip]!, now)
      const room = window.room(now)
      if (room) window.send(room, now)
      const carried = Math.min(bytesPerMs, queued + room)
      queued += room - carried
      arrived.push((total += carried))
      longest = Math.max(longest, queued / bytesPerMs)
    }
    expect(total / (5000 * bytesPerMs)).toBeGreaterThan(0.95)
    expect(longest).toBeLessThan(100)
  },
)
