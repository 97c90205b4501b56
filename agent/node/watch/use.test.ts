import { pino } from 'pino'
import { expect, it } from 'vitest'
import { StreamsDouble } from '../../api/testing/store-double.ts'
import type { Found, Runtime, TaskCounters } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import { keepUse, pauseAfter } from './use.ts'
import type { TaskUses } from '../attempt/context.ts'

it('stores the CPU, memory, network and GPU usage of a task attempt as metrics', async () => {
  const streams = new StreamsDouble()
  const uses: TaskUses = new Map()
  const over = new AbortController()
  let samples = 0
  const counters = async (): Promise<TaskCounters> => {
    samples++
    // One CPU second per two-second interval is half a core.
    return { cpuSeconds: samples, memory: 1000 * samples, received: 4_000_000 * samples }
  }
  const attempt = {
    task: { id: 't', attempt: 1, gpus: ['GPU-7'] },
    record: { startedAt: new Date().toISOString() },
  } as unknown as Attempt
  const seen: unknown[] = []
  const append = streams.append.bind(streams)
  streams.append = async (...given) => {
    const done = await append(...given)
    seen.push(...given[1])
    over.abort()
    return done
  }
  const context = {
    runtime: { counters } as unknown as Runtime,
    streams,
    uses,
    gpuUse: (uuid: string) => (uuid === 'GPU-7' ? { utilization_percent: 93, memory_used: null } : undefined),
    log: pino({ level: 'silent' }),
  }
  await expect(keepUse(attempt, {} as Found, context, over.signal)).rejects.toThrow()
  const values = new Map((seen as { k: string; v: number }[]).map(({ k, v }) => [k, v]))
  expect([...values.keys()]).toEqual([
    'system/cpu_cores',
    'system/memory_bytes',
    'system/network_received_bytes_per_second',
    'system/gpu_0_percent',
  ])
  expect(values.get('system/memory_bytes')).toBe(2000)
  expect(values.get('system/gpu_0_percent')).toBe(93)
  // A busy machine may sample late, but never early.
  expect(values.get('system/cpu_cores')).toBeGreaterThan(0)
  expect(values.get('system/cpu_cores')).toBeLessThanOrEqual(0.51)
  expect(uses.size).toBe(0)
})

it("samples a task's resource usage less often over time: under 12,000 points in two weeks", () => {
  let samples = 0
  let seconds = 0
  for (; seconds < 14 * 86_400; samples++) seconds += pauseAfter(seconds)
  expect(pauseAfter(0)).toBe(2)
  expect(samples).toBeLessThan(12_000)
})

it("clears a task's current resource usage when the task can no longer be measured", async () => {
  const uses = new Map([['t', { cpu: 0, memory: 0 }]])
  const over = new AbortController()
  const context = { runtime: { counters: async () => undefined }, uses }
  const attempt = { task: { id: 't' }, record: {} } as Attempt
  const sampling = keepUse(attempt, {} as Found, context as never, over.signal)
  await expect.poll(() => uses.size).toBe(0)
  over.abort()
  await expect(sampling).rejects.toThrow()
})
