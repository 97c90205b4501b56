// Checks that the benchmarks run and report every figure. The figures depend on the machine and are not judged.
import { expect, test } from 'vitest'
import type { Row } from '../../bench/report.ts'
import { bench } from './run-bench.ts'

test(
  'the soak benchmark prints its periodic measurements and a pass or fail result',
  { timeout: 300_000 },
  async () => {
    const { stdout, json } = await bench(
      'soak',
      '--minutes',
      '0.2',
      '--sample-seconds',
      '4',
      '--rate',
      '1000',
    )
    expect(stdout.match(/^minute /gm)).toHaveLength(3)
    expect(json).toMatchObject({
      verdict: { ok: expect.any(Boolean), longestWaitMs: expect.any(Number), why: expect.any(Array) },
      samples: [{ members: [{}, {}, {}] }, {}, {}],
    })
  },
)

test('reports every measurement of the scheduler benchmark', { timeout: 300_000 }, async () => {
  const { json } = await bench('schedule', '--nodes', '400', '--pending', '1000', '--agents', '3', '--quick')
  // A slice may be shorter than a tick.
  const isMeasured = ({ name, ours }: Row) => ours > 0 || (ours === 0 && name.includes('tick'))
  expect((json as Row[]).map((one) => [one.name, isMeasured(one)])).toEqual(
    [
      'planner full pass',
      "a new leader's first pass",
      'planner incremental decision p99',
      'the same in a lab of 20 nodes',
      "the same of a new leader's first 100",
      'planner incremental decision',
      'longest slice',
      'of that slice on a core, to a tick of the system',
      "longest without the language's garbage collector",
      'longest garbage collection, in a slice or between',
      'placements committed',
      'tasks placed, run and ended, 20 at once on a node',
      'a task ends: next one placed',
      'memory of each of the agents',
    ].map((name) => [name, true]),
  )
})
