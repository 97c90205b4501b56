import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { type AttemptRecord, AttemptRecords } from './records.ts'

it('an agent caches the state file of a task attempt until the file changes', async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'records-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const records = new AttemptRecords(directory)
  const record = { v: 1, task: 'a', attempt: 1, phase: 'running' } as AttemptRecord
  await records.put(record)

  const [[first], [second]] = await Promise.all([records.all(), records.all()])
  expect(first).toEqual(record)
  expect(second).toBe(first)

  await Promise.all([records.put({ ...record, phase: 'ended' }), records.all()])
  expect(await records.all()).toMatchObject([{ phase: 'ended' }])
  await records.delete('a', 1)
  expect(await records.all()).toEqual([])
})
