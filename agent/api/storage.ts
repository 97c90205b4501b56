import type { Retention, RetentionChange, RetentionPreview } from '../../contract/cluster/retention.ts'
import type { DiskUsage, PruneResult, StorageReport, StorageUsage } from '../../contract/cluster/storage.ts'
import { type Actor, limits, permits, ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { retentionOf } from '../state/deletion/retention.ts'
import { storageOf, storageParts } from '../state/storage/storage.ts'
import { payersOf, storedBytesOf } from '../state/storage/storage-totals.ts'
import { usersOfUploads } from '../state/deletion/upload-release.ts'
import type { State } from '../state/state.ts'
import { isOrWasUser, teamsOf } from '../state/users/user-ids.ts'
import { allWorkloads } from '../store/metadata/archive.ts'
import { diskUsage } from '../store/upkeep/disk-usage.ts'
import { planRetention } from '../store/upkeep/retention.ts'
import { authorize } from './access/authorize.ts'
import { UserSlots } from './access/user-slots.ts'
import { awaitConsistency, type Consistency, type ReadQuery, type ServiceDeps } from './context.ts'
import { largestDirectories, largestResources } from './largest-data.ts'
import { type Page, pageOf, type PageQuery } from './paging.ts'

const mostLargest = 20
const mostPreviewed = 1000
const uploadsPerCommand = 2000

/** Reports and frees the storage of users. Only admins have access to that of other users. */
export function createStorage(deps: ServiceDeps) {
  const { cluster, now = Date.now } = deps
  // A report reads all of a user's archived workloads, and a prune reads the whole archive.
  const scans = new UserSlots(1, 'storage requests in progress on one agent', limits.requestsPerUser)
  async function scan<T>(actor: Actor, user: string, work: () => Promise<T>): Promise<T> {
    if (!isSelf(actor, user)) authorize(actor, 'quota:admin')
    await cluster.barrier()
    if (!isOrWasUser(cluster.state(), user)) throw new ProblemError('not_found', `User ${user} not found.`)
    return scans.run(actor, work)
  }
  return {
    async list(actor: Actor, query: PageQuery & ReadQuery): Promise<Page<StorageUsage>> {
      authorize(actor, 'usage:read')
      await awaitConsistency(cluster, query.consistency)
      const state = cluster.state()
      const users = [...state.users.keys()].filter(
        (user) => isSelf(actor, user) || permits(actor, 'quota:admin'),
      )
      const view = (user: string) => usageOf(state, user)
      return pageOf(users, query, 'ascending', String, view, cluster.status().applied)
    },
    async report(actor: Actor, user: string, of?: string, signal?: AbortSignal): Promise<StorageReport> {
      authorize(actor, 'usage:read')
      return scan(actor, user, async () => ({
        ...usageOf(cluster.state(), user),
        largest: await largestOf(cluster, user),
        resources: largestResources(cluster.state(), actor, user),
        ...(of && { directories: await largestDirectories(deps, actor, { user, of, signal }) }),
      }))
    },
    /** Releases the uploads that none of the user's workloads and resources uses. */
    async prune(actor: Actor, user: string): Promise<PruneResult> {
      authorize(actor, 'blob:create')
      return scan(actor, user, () => prune(cluster, actor, user))
    },
    async disks(actor: Actor): Promise<DiskUsage> {
      authorize(actor, 'usage:read')
      const isAdmin = permits(actor, 'quota:admin')
      const teams = actor.kind === 'user' ? teamsOf(cluster.state(), actor.name) : []
      return scans.run(actor, () =>
        diskUsage(
          deps,
          ({ owner, team }) => isAdmin || isSelf(actor, owner ?? '') || teams.includes(team ?? ''),
        ),
      )
    },
    async retention(actor: Actor, consistency: Consistency): Promise<Retention> {
      authorize(actor, 'policy:read')
      await awaitConsistency(cluster, consistency)
      return retentionOf(cluster.state())
    },
    async setRetention(actor: Actor, change: RetentionChange): Promise<Retention> {
      authorize(actor, 'policy:admin')
      await cluster.propose({ type: 'retention.set', change }, actor)
      return retentionOf(cluster.state())
    },
    async previewRetention(actor: Actor, change: RetentionChange): Promise<RetentionPreview> {
      authorize(actor, 'policy:admin')
      const all = await scans.run(actor, () =>
        planRetention(deps, retentionOf(cluster.state(), change), now()),
      )
      const items = all
        .sort((a, b) => b.bytes - a.bytes)
        .slice(0, mostPreviewed)
        .map(({ kind, source, id, name, owner, bytes }) => ({ kind, source, id, name, owner, bytes }))
      return { count: all.length, bytes: all.reduce((sum, { bytes }) => sum + bytes, 0), items }
    },
  }
}

const isSelf = (actor: Actor, user: string) => actor.kind === 'user' && actor.name === user

const usageOf = (state: State, user: string): StorageUsage => ({
  user,
  ...storageOf(state, user),
  ...storageParts(state, user),
})

async function largestOf(cluster: Cluster, user: string): Promise<StorageReport['largest']> {
  const largest: StorageReport['largest'] = []
  for await (const { workload, tasks } of allWorkloads(cluster, user)) {
    if (workload.owner !== user || workload.kind === 'replica' || workload.trashed) continue
    const { id, name, state, created_at, spec } = workload
    const upload = cluster.state().blobs.get(spec.code?.upload ?? '')
    const code = upload?.tree?.bytes ?? upload?.bytes ?? 0
    const outputs = tasks.reduce((sum, task) => sum + storedBytesOf(task), 0)
    if (code + outputs > 0) largest.push({ id, name, state, created_at, outputs, code })
    largest.sort((a, b) => b.outputs + b.code - (a.outputs + a.code)).splice(mostLargest)
  }
  return largest
}

async function prune(cluster: Cluster, actor: Actor, user: string): Promise<PruneResult> {
  const state = cluster.state()
  const code: [sha256: string, owner: string][] = []
  for await (const {
    workload: { spec, owner, flow },
  } of allWorkloads(cluster))
    for (const sha256 of flow?.uploads ?? [spec.code?.upload]) if (sha256) code.push([sha256, owner])
  const users = usersOfUploads(state, code)
  const unused = [...state.blobs]
    .filter(([sha256, row]) => payersOf(row).includes(user) && !users.get(sha256)?.has(user))
    // A tree must be deleted before its parts can be.
    .sort(([, a], [, b]) => Number(!a.tree) - Number(!b.tree))
    .map(([sha256]) => ({ sha256, heir: [...(users.get(sha256) ?? [])][0] ?? null }))
  for (let at = 0; at < unused.length; at += uploadsPerCommand)
    await cluster.propose(
      { type: 'blobs.release', user, uploads: unused.slice(at, at + uploadsPerCommand) },
      actor,
    )
  return {
    freed: Math.max(0, storageParts(state, user).uploads - storageParts(cluster.state(), user).uploads),
  }
}
