import { expect, it } from 'vitest'
import { summariesOf } from './task-use.ts'

const at = '2026-03-01T08:00:00.000Z'
const series = (key: string, ...points: [number, number][]) => ({
  task: 't',
  key,
  points: points.map(([step, value]): [number, number, string] => [step, value, at]),
})

it("summarizes a task's resource usage with time-weighted samples", () => {
  const found = summariesOf([
    series('loss', [1, 5]),
    series('system/cpu_cores', [10, 4], [40, 0], [50, 1]),
    series('system/gpu_0_percent', [50, 90]),
    series('system/gpu_1_memory_bytes', [50, 7]),
    series('system/network_sent_bytes_per_second', [10, 100], [20, 50]),
  ])
  expect(found).toEqual([
    {
      task: 't',
      cpu: { mean: 1, peak: 4 },
      gpus: [{ busy: { mean: 90, peak: 90 } }, { memory: { mean: 7, peak: 7 } }],
      sent: 1500,
    },
  ])
  expect(summariesOf([series('loss', [1, 5])])).toEqual([])
})
