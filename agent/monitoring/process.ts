import { readdirSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { type Family, family, gauge, histogram, type Histogram } from './family.ts'
import { every } from '../time/every.ts'

const lagBounds = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5]
/** This matches the interval of other jobs, so that it adds no wake-ups to an idle agent. */
const checkIntervalMs = 1000

/** Measures event loop lag as the delay of a timer. */
export function watchLoop(): { lag: Histogram; stop(): void } {
  const lag = histogram(
    'submarine_event_loop_lag_seconds',
    'Event loop lag, measured as the delay of a timer.',
    lagBounds,
  )
  let due = performance.now() + checkIntervalMs
  const stop = every(checkIntervalMs, () => {
    const now = performance.now()
    lag.observe(Math.max(0, now - due) / 1000)
    due = now + checkIntervalMs
  })
  return { lag, stop }
}

/** Returns process metrics, with the names that the official Prometheus clients use. */
export function processFamilies(version: string): Family[] {
  const memory = process.memoryUsage()
  const cpu = process.cpuUsage()
  const { active } = performance.eventLoopUtilization()
  return [
    gauge('submarine_build_info', 'Version of the agent. The value is always 1.', [
      { labels: { version, node_version: process.versions.node }, value: 1 },
    ]),
    family(
      'counter',
      'process_cpu_seconds_total',
      'User and system CPU time of the agent.',
      (cpu.user + cpu.system) / 1e6,
    ),
    gauge('process_resident_memory_bytes', 'Resident memory of the agent.', memory.rss),
    gauge(
      'process_start_time_seconds',
      'Start time of the agent, in seconds since the Unix epoch.',
      performance.timeOrigin / 1000,
    ),
    gauge('process_open_fds', 'Number of open file descriptors.', openFiles()),
    gauge('nodejs_heap_size_total_bytes', 'Size of the V8 heap.', memory.heapTotal),
    gauge('nodejs_heap_size_used_bytes', 'V8 heap memory in use.', memory.heapUsed),
    gauge('nodejs_external_memory_bytes', 'Memory used by buffers and native objects.', memory.external),
    family(
      'counter',
      'submarine_event_loop_busy_seconds_total',
      'Time that the event loop was busy.',
      active / 1000,
    ),
  ]
}

function openFiles(): readonly { labels: Record<string, never>; value: number | null }[] {
  try {
    return [{ labels: {}, value: readdirSync('/proc/self/fd').length }]
  } catch {
    return []
  }
}
