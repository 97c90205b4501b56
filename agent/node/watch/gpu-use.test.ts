import { expect, it } from 'vitest'
import type { Attempt } from '../attempt/attempt.ts'
import type { GpuUse } from '../attempt/context.ts'
import type { Found } from '../attempt/runtime.ts'
import { GpuUseWatch } from './gpu-use.ts'

const unused: GpuUse = { utilization_percent: 0, memory_used: 0, processes: [] }
const usedBy = (task: string | null, kind: 'compute' | 'graphics' = 'compute') => ({
  ...unused,
  processes: [{ task, kind, memory: null }],
})

/** Runs a job for `minutes`, and returns the keys of its warnings. The agent watches it from the second `from`. */
async function warningsAfter(minutes: number, useAt: (second: number) => GpuUse | undefined, from = 0) {
  let second = from
  const record = { beganAt: 0, warnings: [] as { key: string }[] }
  const attempt = {
    task: { id: 'own', gpus: ['GPU-1'] },
    workload: { kind: 'experiment', tasks: ['own'] },
    record,
    clock: () => second * 1000,
    remember: async (change: object) => void Object.assign(record, change),
  } as unknown as Attempt
  const context = { gpuUse: () => useAt(second), streams: { append: async () => ({}) } }
  const watch = new GpuUseWatch(attempt, context as never)
  await watch.watch({} as Found, AbortSignal.abort()).catch(() => undefined)
  for (; second <= minutes * 60; second += 3) watch.sample()
  await watch.finish()
  return record.warnings.map(({ key }) => key)
}

it.each([
  ['no process', unused],
  ["only another task's process", usedBy('other')],
  ['only a desktop', usedBy(null, 'graphics')],
])('says that a GPU with %s was never used, after more than ten minutes', async (_, use) => {
  expect(await warningsAfter(11, () => use)).toEqual(['gpu_use.never'])
  expect(await warningsAfter(10, () => use)).toEqual([])
})

it.each([
  ['a process of the task', usedBy('own')],
  ['a process without a known owner', usedBy(null)],
  ['load without a process', { ...unused, utilization_percent: 40 }],
  ['no utilization, as for MIG and simulated GPUs', { ...unused, utilization_percent: null }],
  ['no reading', undefined],
])('does not warn a job that loads data for 20 minutes, if one sample then has %s', async (_, use) => {
  expect(await warningsAfter(30, (second) => (second === 1200 ? use : unused))).toEqual([])
})

it('does not warn if the agent has restarted, and missed the start of the job', async () => {
  expect(await warningsAfter(30, () => unused, 120)).toEqual([])
})
