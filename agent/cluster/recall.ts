import { failedWith, limits } from '../../contract/index.ts'
import { system } from '../state/commands.ts'
import type { Cluster } from './cluster.ts'
import { workloadRefs } from '../state/references.ts'

const mostTries = 5

/**
 * Restores an archived experiment to the live tables, so that it can be changed. Does nothing if it is already there.
 */
export async function recall(
  cluster: Pick<Cluster, 'state' | 'propose'> & Partial<Pick<Cluster, 'archive'>>,
  id: string,
): Promise<void> {
  for (let tries = 1; !cluster.state().workloads.has(id); tries++) {
    const archive = cluster.archive?.()
    const [record] = (await archive?.find('id', id)) ?? []
    if (!archive || !record) return
    try {
      await cluster.propose({ type: 'workload.recall', record, read_at: archive.applied }, system)
    } catch (error) {
      // Another workload was restored in the meantime, so the record must be read again.
      const again = failedWith(error, 'busy') && tries < mostTries
      if (!again) throw error
    }
  }
}

/** Restores the archived descendants of a live pipeline or sweep, so that a change can reach all of them. */
export async function recallChildren(cluster: Cluster, id: string): Promise<void> {
  if (!cluster.state().workloads.get(id)?.flow) return
  for (const { workload } of await cluster.archive().find('parent', id, limits.children))
    await recall(cluster, workload.id)
  for (const row of workloadRefs.find(cluster.state().workloads, `workload:${id}`))
    await recallChildren(cluster, row.id)
}
