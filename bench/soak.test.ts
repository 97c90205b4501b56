import { expect, test } from 'vitest'
import type { MemberStats } from './raft/member.ts'
import { judge, type Sample } from './soak.ts'

/** An hour of samples whose figures the test chooses. */
function hour(
  figures: (minute: number) => { max?: number; rssMiB?: number; logEntries?: number; perSecond?: number },
) {
  return Array.from({ length: 60 }, (_, i): Sample => {
    const { max = 1, rssMiB = 200 + (i % 3) * 10, logEntries = 15_000, perSecond = 2000 } = figures(i + 1)
    const member = {
      id: 1,
      rss: rssMiB * 1024 ** 2,
      logEntries,
      logBytes: 1,
      metrics: { snapshotsTaken: i },
    }
    const load = { count: 1, errors: 0, seconds: 60, perSecond, p50: 1, p99: 1, max, underWay: 1 }
    return { minute: i + 1, load, members: [member as unknown as MemberStats], machineLoad: 1 }
  })
}

test('passes a soak test with steady memory, a short Raft log and no long wait', () => {
  expect(
    judge(
      hour(() => ({})),
      2000,
    ),
  ).toMatchObject({ ok: true, longestWaitMs: 1, snapshots: 59, why: [] })
})

test('a soak test reports continuous memory growth as a leak, but ignores warm-up', () => {
  expect(
    judge(
      hour((m) => ({ rssMiB: Math.min(300, 100 + m * 20) })),
      2000,
    ).ok,
  ).toBe(true)
  const leak = judge(
    hour((m) => ({ rssMiB: 200 + m })),
    2000,
  )
  expect(leak.why).toEqual(['memory grows by 60 MiB an hour'])
})

test('fails a soak test after a wait of over 5 s, a long Raft log or low throughput', () => {
  expect(
    judge(
      hour((m) => ({ max: m === 30 ? 5001 : 1 })),
      2000,
    ).why,
  ).toEqual(['a write waited 5001 ms'])
  expect(
    judge(
      hour((m) => ({ logEntries: m * 1000 })),
      2000,
    ).why,
  ).toEqual(['the log grew to 60000 entries'])
  expect(
    judge(
      hour(() => ({ perSecond: 1500 })),
      2000,
    ).why,
  ).toEqual(['only 1500 writes/s were done'])
})
