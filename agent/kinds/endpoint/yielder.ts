import type { Cluster } from '../../cluster-interface/cluster.ts'
import { type Chore, startChore } from '../../cluster-interface/leader-chore.ts'
import type { Log } from '../../daemon/log.ts'
import { inSlices } from '../../plan-loop/slices.ts'
import { surroundingsOf } from '../../scheduler/surroundings.ts'
import { findYield } from '../../scheduler/yielding.ts'
import type { Loads } from './controller.ts'

/** After a search that found nothing, the next one waits this many times as long as it took. */
const pauseFactor = 10

/**
 * On the leader, drains replicas whose resources pending work needs. It is not a `Controller`, because a search runs
 * the planner several times and must not block the agent.
 */
export function startYielder(cluster: Cluster, loads: Loads, log: Log): Chore {
  const neededAt = (endpoint: string, replicas: number) => loads.of(endpoint).neededAt(replicas)
  return startChore(cluster, log, {
    everyMs: 1000,
    subscribe: (run) =>
      cluster.onApplied(({ events }) => {
        if (events.some(({ code }) => code.endsWith('.queued'))) setImmediate(run)
      }),
    failure: 'failed to look for replicas to drain',
    expectsRefusals: true,
    async work() {
      const command = await inSlices(findYield(cluster.state(), surroundingsOf(cluster, Date.now), neededAt))
      if (command) await cluster.propose(command, { kind: 'system' })
      return !!command
    },
    spacingMs: (tookMs, found) => (found === undefined ? tookMs + 1000 : found ? 0 : pauseFactor * tookMs),
  })
}
