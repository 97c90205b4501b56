import { setTimeout as delay } from 'node:timers/promises'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { longestShutdownGraceSeconds } from '../daemon/host-shutdown.ts'
import { allVolumes, isDirty } from '../state/volumes/queries.ts'
import type { TaskRunner } from './task-runner.ts'

/** The time beyond a grace period for draining connections and for a slow engine, in ms. */
const marginMs = 90_000
/** How long saving outputs and volumes may hold up a shutdown, in ms. The agent finishes that after the boot. */
const savingMs = 120_000
/** Without contact to a leader for this many ms, nothing can be reported. */
const leaderlessMs = 5000

/**
 * Gives tasks their grace period, because the host is shutting down. Resolves when their ends are reported and their
 * volumes are synced, or when waiting longer is of no use. `running` returns the runners that have not finished.
 */
export async function endForShutdown(
  running: () => TaskRunner[],
  cluster: Pick<Cluster, 'self' | 'state' | 'barrier'>,
): Promise<void> {
  let longest = 0
  for (const runner of running()) {
    const graceSeconds = Math.min(runner.graceSeconds, longestShutdownGraceSeconds)
    longest = Math.max(longest, graceSeconds)
    runner.stop({ cause: 'host_shutdown', graceSeconds })
  }
  await until(() => running().every(({ ending }) => ending), longest * 1000 + marginMs)
  const isSyncing = () =>
    allVolumes(cluster.state()).some(
      ({ status }) => status.node === cluster.self.node && isDirty(status) && !status.warning,
    )
  let heard = performance.now()
  await until(async () => {
    if (!running().length && !isSyncing()) return true
    await cluster.barrier().then(() => (heard = performance.now()), String)
    return performance.now() - heard > leaderlessMs
  }, savingMs)
}

async function until(isDone: () => boolean | Promise<boolean>, limitMs: number): Promise<void> {
  for (const end = performance.now() + limitMs; !(await isDone()) && performance.now() < end;)
    await delay(100)
}
