import { expect, test } from 'vitest'
import { expectSeedsToPass } from './expect-seeds.ts'
import { runSeed } from './run.ts'

// `npm run test:proofs` runs 2,000 seeds.
test(
  '100 simulated Raft clusters keep every invariant under random faults',
  { timeout: 300_000 },
  async () => {
    await expectSeedsToPass(100, 1)
  },
)

test(
  'the Raft simulation gives identical runs for one seed and different runs for different seeds',
  { timeout: 60_000 },
  async () => {
    for (const seed of [7, 8]) {
      const first = await runSeed(seed, { hash: true })
      const second = await runSeed(seed, { hash: true })
      expect(first.traceHash).toMatch(/^[0-9a-f]{64}$/)
      expect(second).toEqual(first)
      expect((await runSeed(seed + 100, { hash: true })).traceHash).not.toBe(first.traceHash)
    }
  },
)

test('a simulated Raft cluster without faults holds only one election and answers its clients', async () => {
  for (const seed of [1, 2, 3]) {
    const { violation, counts, operations } = await runSeed(seed, { calm: true })
    expect(violation).toBeUndefined()
    expect(counts['elections']).toBe(1)
    expect(counts['operation answered']).toBeGreaterThan(operations - 5)
  }
})
