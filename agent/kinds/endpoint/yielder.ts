import { ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { every } from '../../time/every.ts'
import type { Log } from '../../daemon/log.ts'
import { inSlices } from '../../scheduler/slices.ts'
import { surroundingsOf } from '../../scheduler/surroundings.ts'
import { findYield } from '../../scheduler/yielding.ts'
import type { Loads } from './controller.ts'

/** After a search that found nothing, the next one waits this many times as long as it took. */
const pauseFactor = 10

/**
 * On the leader, drains replicas whose resources pending work needs. It is not a `Controller`, because a search runs
 * the planner several times and must not block the agent. Returns a function that stops it.
 */
export function startYielder(cluster: Cluster, loads: Loads, log: Log): () => void {
  let notBefore = 0
  async function search(): Promise<void> {
    const begun = performance.now()
    if (!cluster.status().isLeader || begun < notBefore) return
    notBefore = Infinity
    try {
      const neededAt = (endpoint: string, replicas: number) => loads.of(endpoint).neededAt(replicas)
      const command = await inSlices(findYield(cluster.state(), surroundingsOf(cluster, Date.now), neededAt))
      if (command) await cluster.propose(command, { kind: 'system' })
      notBefore = command ? 0 : begun + pauseFactor * (performance.now() - begun)
    } catch (err) {
      notBefore = performance.now() + 1000
      if (!(err instanceof ProblemError)) log.warn({ err }, 'failed to look for replicas to drain')
    }
  }
  const stops = [
    every(1000, () => void search()),
    cluster.onApplied(({ events }) => {
      if (events.some(({ code }) => code.endsWith('.queued'))) setImmediate(() => void search())
    }),
  ]
  return () => stops.forEach((stop) => stop())
}
