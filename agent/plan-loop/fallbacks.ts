import type { Cluster } from '../cluster-interface/cluster.ts'
import { type Chore, startChore } from '../cluster-interface/leader-chore.ts'
import type { Log } from '../daemon/log.ts'
import { findFallbacks } from '../scheduler/fallbacks.ts'
import { surroundingsOf } from '../scheduler/surroundings.ts'
import { inSlices } from './slices.ts'

/** After a search that found nothing, the next one waits this many times as long as it took. */
const pauseFactor = 10

/** On the leader, ends the suspended tasks that have expired, are in the way, or can start elsewhere. */
export const startFallbacks = (cluster: Cluster, log: Log): Chore =>
  startChore(cluster, log, {
    everyMs: 1000,
    failure: 'failed to check the suspended tasks',
    expectsRefusals: true,
    async work() {
      const commands = await inSlices(findFallbacks(cluster.state(), surroundingsOf(cluster, Date.now)))
      for (const command of commands) await cluster.propose(command, { kind: 'system' })
      return commands.length > 0
    },
    spacingMs: (tookMs, found) => (found ? 0 : pauseFactor * tookMs),
  })
