import { afterEach, expect, test, vi } from 'vitest'
import { bootId } from '../host/proc.ts'
import { taskRow, workloadRow } from '../testing/rows.ts'
import { Attempt, beganAt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { AttemptRecord, AttemptRecords } from '../attempt/records.ts'
import { stopWhenDue } from './stopper.ts'

afterEach(() => void vi.useRealTimers())

/**
 * Returns why the attempt was stopped. `limit` returns the time limit in seconds; `stop` simulates a user's request.
 */
async function cause(record: Partial<AttemptRecord>, limit: (stop: () => void) => number): Promise<unknown> {
  const requested = new AbortController()
  const attempt = new Attempt({ put: () => Promise.resolve() } as unknown as AttemptRecords, {
    task: taskRow(),
    workload: workloadRow(),
    record: record as AttemptRecord,
    found: undefined,
    limitSeconds: () => limit(() => requested.abort({ cause: 'requested', graceSeconds: 1 })),
  })
  const context = { timing: { grace: 1000, retry: 1 }, runtime: { stop: () => Promise.resolve() } }
  const found = { startedAt: record.startedAt ?? new Date().toISOString() }
  await stopWhenDue(
    attempt,
    found as Parameters<typeof stopWhenDue>[1],
    context as unknown as RunnerContext,
    requested.signal,
    new AbortController().signal,
  )
  return attempt.record.stopped
}

test('does not stop a task at its old time limit after the limit is raised', async () => {
  let calls = 0
  const raised = (stop: () => void) => {
    // When the first limit expires, a user raises it and stops the task.
    if (++calls > 1) stop()
    return calls > 1 ? 3600 : 1
  }
  expect(await cause({}, raised)).toBe('requested')
})

test("a clock jump does not count towards a task's time limit, even after an agent restart", async () => {
  const startedAt = new Date().toISOString()
  const recorded = { startedAt, bootId: bootId(), beganAt: beganAt(startedAt) }
  vi.useFakeTimers({ toFake: ['Date'] })
  const hour = (stop: () => void) => {
    vi.setSystemTime(Date.parse(startedAt) + 8 * 3600_000)
    setImmediate(stop)
    return 3600
  }
  expect(await cause({ startedAt }, hour)).toBe('requested')
  expect(await cause(recorded, hour)).toBe('requested')
  expect(await cause({ ...recorded, beganAt: recorded.beganAt - 3600_000 }, hour)).toBe('timeout')
})

test("a pause does not count towards a task's time limit", async () => {
  const record = { bootId: bootId(), beganAt: beganAt(null) - 3600_000, pausedMs: 60_000 }
  expect(await cause(record, (stop) => (setImmediate(stop), 3600))).toBe('requested')
})
