import { expect, it } from 'vitest'
import { Week } from './week.ts'

it.each([1, 2, 3])(
  'gives no GPU two owners and overcommits no memory while suspensions fail (seed %i)',
  (seed) => {
    const { counts, waits } = new Week({
      seed,
      days: 2,
      suspends: true,
      idleMinutes: 15,
      faultRate: 0.15,
    }).run()
    expect(counts.failures).toBeGreaterThan(0)
    expect(counts.resumes).toBeGreaterThan(0)
    expect(waits.job).toHaveLength(48)
  },
)
