import { expect, test } from 'vitest'
import { checks } from '../scheduler-simulation/checks/all.ts'
import { tryCases } from '../scheduler-simulation/checks/check.ts'

// A tenth of the cases of `npm run simulate -- --check`, which takes an hour.
test.each(checks.map((check) => ({ ...check, count: check.many / 10 })))(
  'the simulated scheduler satisfies the property "$name" for $count $cases',
  (check) => {
    expect(tryCases(check, check.count).wrong).toEqual([])
  },
)
