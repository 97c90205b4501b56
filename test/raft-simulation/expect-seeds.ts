import { expect } from 'vitest'
import { runSeeds } from './pool.ts'
import { Summary, reproduce } from './summary.ts'

/** Simulates seeds 1 to `count` on `workers` threads, and fails the test if one violates an invariant or does too little. */
export async function expectSeedsToPass(count: number, workers: number): Promise<Summary> {
  const summary = new Summary()
  await runSeeds(
    Array.from({ length: count }, (_, i) => i + 1),
    {
      workers,
      onResult: (r) => {
        summary.add(r)
        return summary.failed.length > 4
      },
    },
  )
  const failures = summary.failed.map((r) => `seed ${r.seed}, ${r.violation}\n${reproduce(r.seed)}`)
  expect(failures).toEqual([])
  expect(summary.seeds).toBe(count)
  expect(summary.least.simulatedMs).toBeGreaterThanOrEqual(60_000)
  expect(summary.least.operations).toBeGreaterThanOrEqual(100)
  expect(summary.least.faults).toBeGreaterThanOrEqual(5)
  expect(summary.counts.get('history ok')).toBe(count)
  return summary
}
