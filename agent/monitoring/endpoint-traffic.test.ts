import { expect, it } from 'vitest'
import { EndpointTraffic, mergeTraffic } from './endpoint-traffic.ts'

it("estimates a serving endpoint's latency quantiles from the requests on all agents", () => {
  const fast = new EndpointTraffic()
  const slow = new EndpointTraffic()
  for (let times = 0; times < 90; times++) fast.record(0, 200, 0.02)
  for (let times = 0; times < 10; times++) slow.record(0, 200, 2)
  for (let times = 0; times < 500; times++) fast.record(0, 429)
  expect(mergeTraffic([fast, slow], 0).points.at(-1)).toMatchObject({ p50_ms: 18.3, p95_ms: 1750 })
})

it('retains one hour of traffic statistics for a serving endpoint', () => {
  const traffic = new EndpointTraffic()
  for (let second = 0; second < 7200; second++) traffic.record(second * 1000, 200, 1)
  expect(traffic.intervals).toHaveLength(360)
})
