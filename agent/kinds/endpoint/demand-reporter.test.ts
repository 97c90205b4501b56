import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { DemandReporter } from './demand-reporter.ts'
import { LoadTable } from './load-table.ts'
import { Simulation } from './testing/simulation.ts'

afterEach(() => vi.useRealTimers())

test('tells the Raft leader when a follower starts and stops receiving requests for an endpoint', async () => {
  const sim = await Simulation.create(2)
  await sim.serve('chat', { min_replicas: 0 })
  onTestFinished(() => sim.world.log.close())
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  const [leader, follower] = sim.world.agents.map((agent) => {
    const table = new LoadTable(agent)
    const demand = new DemandReporter(agent, table)
    onTestFinished(() => demand.stop())
    return { table, demand }
  })
  const needed = () => leader?.table.of('admin/chat').needed
  const end = follower?.demand.begin('admin/chat')
  // Not `vi.waitFor`, which would advance the fake timers.
  while (needed() !== 1) await new Promise((resolve) => setTimeout(resolve, 5))
  end?.()
  vi.advanceTimersByTime(1000)
  await vi.waitFor(() => expect(needed()).toBe(0), { timeout: 4000, interval: 100 })
})
