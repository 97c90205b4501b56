import type { EndpointStats } from '../../contract/serving/stats.ts'

/** Upper bounds of the latency histogram, in seconds. A further bucket counts the slower requests. */
export const latencyBounds = [
  0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 60, 120, 300,
]
const stepSeconds = 10
const steps = 360

/** The requests that ended in one step. `step` counts from the epoch, so that all agents agree on it. */
interface Interval {
  readonly step: number
  requests: number
  errors: number
  tokens: number
  readonly latencies: number[]
}

/** One agent's part of an endpoint's statistics. */
export interface RecentTraffic {
  readonly inFlight: number
  readonly intervals: readonly Interval[]
}

const stepOf = (ms: number) => Math.floor(ms / 1000 / stepSeconds)
const noLatencies = () => new Array<number>(latencyBounds.length + 1).fill(0)

/** Counts the requests to one endpoint through this agent: in total for Prometheus, and by step for the last hour. */
export class EndpointTraffic {
  inFlight = 0
  readonly intervals: Interval[] = []
  /** Requests by the first digit of their status. */
  readonly statuses = new Map([2, 4, 5].map((digit) => [digit, 0]))
  readonly latency = { counts: noLatencies(), sum: 0 }
  readonly tokens = { prompt: 0, completion: 0 }

  /** Records a request that ended at `now` (ms). Without `seconds`, it has no effect on the latency. */
  record(now: number, status: number, seconds?: number, { prompt = 0, completion = 0 } = {}): void {
    const interval = this.#intervalAt(stepOf(now))
    const digit = Math.floor(status / 100)
    this.statuses.set(digit, (this.statuses.get(digit) ?? 0) + 1)
    this.tokens.prompt += prompt
    this.tokens.completion += completion
    interval.requests++
    interval.errors += Number(status >= 500)
    interval.tokens += completion
    if (seconds === undefined) return
    const bucket = latencyBounds.findLastIndex((bound) => bound < seconds) + 1
    for (const counts of [this.latency.counts, interval.latencies]) counts[bucket] = (counts[bucket] ?? 0) + 1
    this.latency.sum += seconds
  }

  #intervalAt(step: number): Interval {
    const last = this.intervals.at(-1)
    if (last?.step === step) return last
    const interval = { step, requests: 0, errors: 0, tokens: 0, latencies: noLatencies() }
    if (this.intervals.push(interval) > steps) this.intervals.shift()
    return interval
  }
}

/** Merges the traffic of several agents into the statistics of the hour that ends at `now` (ms). */
export function mergeTraffic(
  parts: readonly RecentTraffic[],
  now: number,
): Omit<EndpointStats, 'missing_nodes'> {
  const byStep = Map.groupBy(
    parts.flatMap(({ intervals }) => intervals),
    ({ step }) => step,
  )
  const points = Array.from({ length: steps }, (_, index) => {
    const step = stepOf(now) - steps + 1 + index
    const sum = (value: (interval: Interval) => number) =>
      byStep.get(step)?.reduce((total, interval) => total + value(interval), 0) ?? 0
    const counts = noLatencies().map((_, bucket) => sum(({ latencies }) => latencies[bucket] ?? 0))
    return {
      at: new Date(step * stepSeconds * 1000).toISOString(),
      requests_per_second: sum(({ requests }) => requests) / stepSeconds,
      errors_per_second: sum(({ errors }) => errors) / stepSeconds,
      tokens_per_second: sum(({ tokens }) => tokens) / stepSeconds,
      p50_ms: quantileMs(counts, 0.5),
      p95_ms: quantileMs(counts, 0.95),
    }
  })
  return { in_flight: parts.reduce((sum, part) => sum + part.inFlight, 0), step_seconds: stepSeconds, points }
}

/** Interpolates within a bucket, like Prometheus's `histogram_quantile`. */
function quantileMs(counts: readonly number[], quantile: number): number | null {
  let left = quantile * counts.reduce((sum, count) => sum + count)
  for (const [bucket, count] of counts.entries()) {
    const low = latencyBounds[bucket - 1] ?? 0
    const high = latencyBounds[bucket] ?? low
    if (count && left <= count) return Math.round((low + ((high - low) * left) / count) * 10_000) / 10
    left -= count
  }
  return null
}
