import { expect, it } from 'vitest'
import { checks } from './all.ts'
import { tryCases } from './check.ts'

// The short form. `npm run test:proofs` and `npm run simulate -- --check` try many more cases.
it.each(checks)(
  'the simulated scheduler satisfies the property "$name" for $few $cases',
  (check) => {
    expect(tryCases(check, check.few).wrong).toEqual([])
  },
  120_000,
)
