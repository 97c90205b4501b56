import { expect, test } from 'vitest'
import type { Experiment, MetricSeries } from '../../../contract/api/objects.ts'
import { advice, usageCharts } from './resource-usage.ts'

const GiB = 1024 ** 3
const task = (index: number) => ({
  id: `e-worker-${index}`,
  role: 'worker',
  index,
  resources: { cpu: 8, memory: 32 * GiB, gpu: 1 },
})
const experiment = (count = 1, finished_at: string | null = '2026-03-01T10:00:00.000Z') =>
  ({
    state: finished_at ? 'Succeeded' : 'Running',
    started_at: '2026-03-01T08:00:00.000Z',
    finished_at,
    tasks: Array.from({ length: count }, (_, index) => task(index)),
  }) as unknown as Experiment
const series = (key: string, value: number, index = 0): MetricSeries => ({
  task: `e-worker-${index}`,
  key,
  points: [
    [60, value, 't'],
    [120, value, 't'],
  ],
})

test('groups system metrics into charts by resource and omits training metrics', () => {
  const found = usageCharts(experiment(), [
    series('loss', 1),
    series('system/memory_bytes', 3 * GiB),
    series('system/network_sent_bytes_per_second', 2e6),
    series('system/network_received_bytes_per_second', 0),
    series('system/disk_read_bytes_per_second', 0),
  ])
  expect(found.map(({ title, curves }) => [title, curves.map(({ label }) => label)])).toEqual([
    ['Memory (GiB)', ['Memory (GiB)']],
    ['Network (MB/s)', ['sent', 'received']],
  ])
  expect(found[0]?.curves[0]?.points).toEqual([
    [1, 3],
    [2, 3],
  ])
})

test('uses seconds and MiB to chart a short run with low memory usage', () => {
  const points: MetricSeries['points'] = [
    [2, 3 * 1024 ** 2, 't'],
    [12, 4 * 1024 ** 2, 't'],
  ]
  const [chart] = usageCharts(experiment(), [{ ...series('system/memory_bytes', 0), points }])
  expect(chart).toMatchObject({
    title: 'Memory (MiB)',
    curves: [
      {
        points: [
          [2, 3],
          [12, 4],
        ],
      },
    ],
  })
})

test('labels each curve of a resource usage chart with its task', () => {
  const all = [series('system/gpu_0_percent', 90, 0), series('system/gpu_0_percent', 3, 1)]
  const [chart] = usageCharts(experiment(2), all)
  expect(chart?.curves.map(({ label }) => label)).toEqual(['worker-0 GPU 0', 'worker-1 GPU 0'])
})

test('suggests requesting fewer resources only after a long job in which all tasks underused them', () => {
  const idle = [
    series('system/cpu_cores', 1.2),
    series('system/memory_bytes', 30 * GiB),
    series('system/gpu_0_percent', 12),
  ]
  expect(advice(experiment(), idle)).toEqual([
    'Average GPU utilization was only 12%. Consider requesting fewer GPUs.',
    'Peak CPU usage was 1.2 of the 8 CPUs requested.',
  ])
  expect(advice(experiment(1, null), idle)).toEqual([])
  expect(advice(experiment(1, '2026-03-01T08:05:00.000Z'), idle)).toEqual([])
  expect(
    advice(experiment(2), [
      ...idle,
      series('system/cpu_cores', 7, 1),
      series('system/memory_bytes', GiB, 1),
      series('system/gpu_0_percent', 99, 1),
    ]),
  ).toEqual([])
})
