import { afterEach, expect, test, vi } from 'vitest'
import { bootId } from '../process/proc.ts'
import { workloadRow } from '../testing/rows.ts'
import type { Attempt } from './attempt.ts'
import type { RunnerContext } from './context.ts'
import type { AttemptRecord } from './records.ts'
import { beganAt, stopWhenDue } from './stopper.ts'

afterEach(() => void vi.useRealTimers())

/** Why it was ended. `limit`: seconds, each time it is asked for; `stop` is somebody's wish. */
async function cause(record: Partial<AttemptRecord>, limit: (stop: () => void) => number): Promise<unknown> {
  const requested = new AbortController()
  const saved: unknown[] = []
  const attempt = {
    workload: workloadRow(),
    record,
    limitSeconds: () => limit(() => requested.abort({ cause: 'requested', graceSeconds: 1 })),
    remember: ({ stopped }: Partial<AttemptRecord>) => Promise.resolve(void saved.push(stopped)),
  }
  const context = { timing: { grace: 1000, retry: 1 }, runtime: { stop: () => Promise.resolve() } }
  const found = { startedAt: record.startedAt ?? new Date().toISOString() }
  await stopWhenDue(
    attempt as unknown as Attempt,
    found as Parameters<typeof stopWhenDue>[1],
    context as unknown as RunnerContext,
    requested.signal,
    new AbortController().signal,
  )
  return saved[0]
}

test('a time limit that was raised meanwhile does not end it at the first one', async () => {
  let asked = 0
  const raised = (stop: () => void) => {
    // Due at once when it is asked first; somebody raises it, and stops the task later.
    if (++asked > 1) stop()
    return asked > 1 ? 3600 : 0.02
  }
  expect(await cause({}, raised)).toBe('requested')
})

test('a clock that is set ahead uses up nobody’s time, nor does it when the agent starts again', async () => {
  const startedAt = new Date().toISOString()
  const noted = { startedAt, bootId: bootId(), beganAt: beganAt(startedAt) }
  vi.useFakeTimers({ toFake: ['Date'] })
  const hour = (stop: () => void) => {
    vi.setSystemTime(Date.parse(startedAt) + 8 * 3600_000)
    setImmediate(stop)
    return 3600
  }
  expect(await cause({ startedAt }, hour)).toBe('requested')
  expect(await cause(noted, hour)).toBe('requested')
  expect(await cause({ ...noted, beganAt: noted.beganAt - 3600_000 }, hour)).toBe('timeout')
})
