import { readFile } from 'node:fs/promises'
import { z } from 'zod'
import type { Log } from '../daemon/log.ts'
import { writeWhole } from '../store/disk.ts'
import { every } from '../time/every.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'

const saveEveryMs = 600_000
const Saved = z.object({ at: z.number(), isolated_ms: z.number() })

/**
 * Measures how long this node has been without a leader, across restarts of its agent. The time while the agent was
 * stopped counts too. After a crash, the result can be up to ten minutes too long.
 */
export async function measureIsolation(
  cluster: Pick<Cluster, 'staleMs'>,
  file: string,
  log: Log,
): Promise<{ ms: () => number; stop: () => Promise<void> }> {
  const saved = await readFile(file, 'utf8')
    .then((text) => Saved.parse(JSON.parse(text)))
    // A node that has just joined or been upgraded has no file.
    .catch(() => ({ at: Date.now(), isolated_ms: 0 }))
  // A clock that was set back must not shorten the time.
  const since = performance.now() - saved.isolated_ms - Math.max(0, Date.now() - saved.at)
  const ms = () => cluster.staleMs() ?? performance.now() - since
  const save = () =>
    writeWhole(file, JSON.stringify({ at: Date.now(), isolated_ms: Math.round(ms()) })).catch(
      (err: unknown) => log.warn({ err }, 'failed to save the time of the last contact with a leader'),
    )
  await save()
  const stopTimer = every(saveEveryMs, () => void save())
  return { ms, stop: () => (stopTimer(), save()) }
}
