import { setTimeout as delay } from 'node:timers/promises'
import { gpuUseKeys, useKeys } from '../../../contract/index.ts'
import type { MetricRecord } from '../../store/store.ts'
import type { Found, TaskCounters } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { GpuUse, RunnerContext } from '../attempt/context.ts'

interface Sample extends TaskCounters {
  /** ms, on a clock that never jumps. */
  readonly at: number
}

type Context = Pick<RunnerContext, 'runtime' | 'streams' | 'uses' | 'gpuUse' | 'resultsOf' | 'log'>

const firstSampleMs = 500

/** Samples the resource usage of a running attempt and saves it with its metrics. Failures do not affect the task. */
export async function keepUse(
  { task, record }: Attempt,
  found: Found,
  { runtime, streams, uses, gpuUse, resultsOf, log }: Context,
  signal: AbortSignal,
): Promise<void> {
  if (!runtime.counters) return
  const began = Date.parse(record.startedAt ?? '') || Date.now()
  let before: Sample | undefined
  let warned = false
  try {
    // A task that ends within a moment would never get a second sample.
    await delay(firstSampleMs, undefined, { signal })
    for (;;) {
      const seconds = Math.max(0, (Date.now() - began) / 1000)
      const counters = await runtime.counters(found).catch(() => undefined)
      signal.throwIfAborted()
      const now = counters && { ...counters, at: performance.now() }
      if (now && before) {
        const points = [
          ...pointsOf(before, now),
          ...task.gpus.flatMap((uuid, at) => gpuPoints(at, gpuUse?.(uuid))),
        ]
        uses?.set(task.id, {
          cpu: coresOf(before, now),
          memory: now.memory,
          results: await resultsOf?.(task),
        })
        const n = Math.round(seconds)
        const t = new Date().toISOString()
        const records = points.map(([k, v]): MetricRecord => ({ k, v, n, t }))
        await streams
          .append({ task: task.id, attempt: task.attempt, kind: 'metrics' }, records, 1)
          .catch((err: unknown) => {
            if (!warned) log.warn({ err }, "failed to save a task's resource usage")
            warned = true
          })
      }
      // An old sample would make a busy remote task look idle while it is disconnected.
      if (!now) uses?.delete(task.id)
      before = now
      await delay(pauseAfter(seconds) * 1000, undefined, { signal })
    }
  } finally {
    uses?.delete(task.id)
  }
}

/**
 * Returns the sampling interval: two seconds at first, ten for an hour, then longer, so that a run of weeks has a few
 * thousand points.
 */
export const pauseAfter = (seconds: number): number =>
  seconds < 3600 ? Math.min(Math.max(seconds / 10, 2), 10) : Math.min(seconds / 360, 120)

const coresOf = (before: Sample, now: Sample) =>
  rounded(Math.max(0, now.cpuSeconds - before.cpuSeconds) / ((now.at - before.at) / 1000))

function pointsOf(before: Sample, now: Sample): [string, number][] {
  const seconds = (now.at - before.at) / 1000
  const rate = (key: string, was: number | undefined, is: number | undefined): [string, number][] =>
    was === undefined || is === undefined ? [] : [[key, Math.round(Math.max(0, is - was) / seconds)]]
  return [
    [useKeys.cpu, coresOf(before, now)],
    [useKeys.memory, now.memory],
    ...rate(useKeys.received, before.received, now.received),
    ...rate(useKeys.sent, before.sent, now.sent),
    ...rate(useKeys.read, before.read, now.read),
    ...rate(useKeys.written, before.written, now.written),
  ]
}

function gpuPoints(at: number, use: GpuUse | undefined): [string, number][] {
  const keys = gpuUseKeys(at)
  const { utilization_percent: busy = null, memory_used: memory = null } = use ?? {}
  return [
    ...(busy === null ? [] : [[keys.busy, busy] as [string, number]]),
    ...(memory === null ? [] : [[keys.memory, memory] as [string, number]]),
  ]
}

const rounded = (value: number) => Math.round(value * 1000) / 1000
