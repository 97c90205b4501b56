import { failedWith, jsonBytes, limits } from '../../contract/index.ts'
import { system } from '../state/commands.ts'
import type { Cluster } from './cluster.ts'
import { workloadRefs } from '../state/core/references.ts'
import type { Archived, WorkloadRow } from '../state/state.ts'

type Recalling = Pick<Cluster, 'state' | 'propose'> & Partial<Pick<Cluster, 'archive'>>

const mostTries = 5
/** Few enough that applying a command is quick. A larger record gets a command of its own. */
const batch = { records: 100, bytes: 256 * 1024 }

/** Restores archived workloads to the live tables, so that they can be changed. Skips those that are not archived. */
export async function recall(cluster: Recalling, ...ids: string[]): Promise<void> {
  for (let done = 0, tries = 1; done < ids.length;)
    try {
      done += await recallSome(cluster, ids.slice(done, done + batch.records))
      tries = 1
    } catch (error) {
      // Another workload was restored in the meantime, so the records must be read again.
      if (!failedWith(error, 'busy') || tries++ >= mostTries) throw error
    }
}

/** Returns how many of the IDs, counted from the first, have fitted into one command. */
async function recallSome(cluster: Recalling, ids: readonly string[]): Promise<number> {
  const { workloads } = cluster.state()
  const archive = ids.every((id) => workloads.has(id)) ? undefined : cluster.archive?.()
  if (!archive) return ids.length
  const records: Archived[] = []
  let count = 0
  let bytes = 0
  for (const id of ids) {
    const found = workloads.has(id) ? [] : await archive.find('id', id)
    if ((bytes += jsonBytes(found)) > batch.bytes && records.length) break
    records.push(...found)
    count++
  }
  const [record, ...more] = records
  if (record)
    await cluster.propose(
      { type: 'workload.recall', record, ...(more.length > 0 && { more }), read_at: archive.applied },
      system,
    )
  return count
}

/** Returns a workload and then its descendants, from memory and from the archive. An unknown ID has none. */
export async function readFamily(cluster: Omit<Recalling, 'propose'>, id: string): Promise<Archived[]> {
  const state = cluster.state()
  const archive = cluster.archive?.()
  const recordOf = (workload: WorkloadRow): Archived => ({
    workload,
    tasks: workload.tasks.flatMap((task) => state.tasks.get(task) ?? []),
  })
  const root = state.workloads.get(id)
  const family = new Map<string, Archived>()
  const add = (records: readonly Archived[]) => records.forEach((one) => family.set(one.workload.id, one))
  add(root ? [recordOf(root)] : ((await archive?.find('id', id)) ?? []))
  // The loop also visits the records that it adds.
  for (const { workload } of family.values()) {
    const live = workloadRefs.find(state.workloads, `workload:${workload.id}`)
    if (archive && live.length < (workload.flow?.children ?? 0))
      add(await archive.find('parent', workload.id, limits.children))
    add(live.map(recordOf))
  }
  return [...family.values()]
}

/** Restores the archived descendants of a live pipeline or sweep, so that a change can reach all of them. */
export async function recallChildren(cluster: Cluster, id: string): Promise<void> {
  await recall(cluster, ...(await readFamily(cluster, id)).map(({ workload }) => workload.id))
}
