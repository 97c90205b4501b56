import { afterEach, expect, test, vi } from 'vitest'
import { bootId } from '../host/proc.ts'
import { workloadRow, taskRow } from '../testing/rows.ts'
import { Attempt, notRun, beganAt } from './attempt.ts'
import { type AttemptRecord, type AttemptRecords, newRecord } from './records.ts'

afterEach(() => void vi.useRealTimers())

test('reports the true duration of a task attempt after the system clock changes', async () => {
  const minute = 60_000
  const startedAt = new Date(Date.now() - 10 * minute).toISOString()
  const task = taskRow({ state: 'Running' })
  const record: AttemptRecord = {
    ...newRecord(task, 'process', undefined),
    startedAt,
    bootId: bootId(),
    beganAt: beganAt(startedAt),
  }
  const records = { put: () => Promise.resolve() } as unknown as AttemptRecords
  const experiment = workloadRow()
  const ran = async () => {
    const attempt = new Attempt(records, {
      task,
      workload: experiment,
      record,
      found: undefined,
      limitSeconds: () => null,
    })
    await attempt.ended(notRun(null))
    const { started_at = '', finished_at = '' } = attempt.finalReport({
      artifacts: null,
      log: null,
      metrics: null,
    })
    return [started_at, (Date.parse(finished_at) - Date.parse(started_at)) / minute] as const
  }
  expect(await ran()).toEqual([startedAt, expect.closeTo(10, 1)])
  vi.useFakeTimers({ toFake: ['Date'] })
  for (const hours of [8, -8]) {
    vi.setSystemTime(Date.parse(startedAt) + 10 * minute + hours * 60 * minute)
    expect((await ran())[1]).toBeCloseTo(10, 1)
  }
})
