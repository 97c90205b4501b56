import type { DiskGroup, DiskShare, DiskUsage } from '../../../contract/cluster/storage.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { retainedProject, trashedProject } from '../../state/tracking/projects.ts'
import { isOfTeamVolume, type StoredItem } from '../../state/storage/replicated-content.ts'
import { teamStorageOf } from '../../state/storage/storage.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import { holdersOfKey } from '../metadata/archive-indexes.ts'
import { unarchivedItems } from './inventory.ts'
import { DistinctBytes, forEachInSlices } from '../quota/blob-lists.ts'
import { largestPackedFile } from '../../../contract/trees/entry.ts'
import { ContentIndex, type ContentSources } from '../quota/content-index.ts'
import { serversOf } from '../../state/tasks/servers.ts'

export interface DataSources {
  readonly cluster: Cluster
  readonly tracking: TrackingStore
}

type Item = Pick<StoredItem, 'owner' | 'team' | 'bytes' | 'holders'> & {
  readonly category: string
  readonly isTeamVolume?: boolean
}

/** Adds up the stored data that `includes` accepts. Files that different trees share count for each tree. */
export async function diskUsage(sources: DataSources, includes: (item: Item) => boolean): Promise<DiskUsage> {
  const state = sources.cluster.state()
  const shares = () => new Map<string | null, DiskShare>()
  const groups = { team: shares(), user: shares(), category: shares(), node: shares() }
  const add = (group: DiskGroup, name: string | null, bytes: number, replicas: number) => {
    const share = groups[group].get(name) ?? { name, bytes: 0, disk_bytes: 0, limit: null }
    share.bytes += bytes
    share.disk_bytes += bytes * replicas
    groups[group].set(name, share)
  }
  for await (const item of itemsOf(sources, 'usage')) {
    if (!item.bytes || !includes(item)) continue
    const nodes = item.holders.flatMap((id) => state.nodes.get(id)?.name ?? [])
    add('team', item.team, item.bytes, nodes.length)
    add('user', item.owner, item.bytes, nodes.length)
    add('category', item.category, item.bytes, nodes.length)
    for (const node of nodes) add('node', node, item.bytes, 1)
  }
  for (const [team, share] of groups.team) if (team) share.limit = teamStorageOf(state, team).limit
  const sorted = (group: DiskGroup) => [...groups[group].values()].sort((a, b) => b.bytes - a.bytes)
  return { team: sorted('team'), user: sorted('user'), category: sorted('category'), node: sorted('node') }
}

/** Yields each of the archive's totals as one item. */
async function* itemsOf({ cluster, tracking }: DataSources, totals: 'usage' | 'teams'): AsyncGenerator<Item> {
  const state = cluster.state()
  for (const total of await cluster.archive().totals(totals))
    yield { owner: null, ...total, holders: 'holders' in total ? holdersOfKey(total.holders) : [] }
  for await (const item of unarchivedItems({ cluster, tracking }, state))
    if (!item.isFallback)
      yield isOfTeamVolume(cluster.state(), item) ? { ...item, owner: null, isTeamVolume: true } : item
  const holders = [...serversOf(cluster.state()).keys()]
  for (const { project, ...size } of tracking.isUsed ? await tracking.read('sizesByProject') : [])
    yield {
      category: 'runs',
      team: retainedProject(cluster.state(), project)?.team ?? null,
      holders,
      ...size,
    }
}

/**
 * Returns the bytes by team that count more than once, because large outputs share them, such as those of a job and of one
 * that resumes it.
 */
async function sharedBytes(sources: ContentSources): Promise<Map<string, number>> {
  const index = ContentIndex.of(sources)
  const trees = (await index.snapshot()).holdings.filter(
    ({ team, source, isTrash, charged }) =>
      team && source === 'task' && !isTrash && charged >= largestPackedFile,
  )
  await index.lists.load(trees)
  const shared = new Map<string, number>()
  for (const [team, ofTeam] of Map.groupBy(trees, (tree) => tree.team ?? '')) {
    const distinct = new DistinctBytes()
    let sum = 0
    await forEachInSlices(
      ofTeam,
      (tree) => (sum += tree.bytes - distinct.add(index.lists.of(tree), tree.bytes)),
    )
    shared.set(team, sum)
  }
  return shared
}

/** Copies each team's usage to the state, where it counts against the team's storage quota. */
export async function publishTeamUsage(sources: DataSources & ContentSources): Promise<void> {
  const state = sources.cluster.state()
  const isNeeded = state.teams.some(({ name }) => teamStorageOf(state, name).limit !== null)
  const totals = new Map<string, [bytes: number, trash: number]>()
  for await (const { team, bytes, category, isTeamVolume } of isNeeded ? itemsOf(sources, 'teams') : []) {
    // The state has the current size of team volumes.
    if (!team || !bytes || isTeamVolume) continue
    const [used, trash] = totals.get(team) ?? [0, 0]
    totals.set(team, [used + bytes, trash + (category === 'trash' ? bytes : 0)])
  }
  for (const [team, bytes] of isNeeded ? await sharedBytes(sources) : []) {
    const total = totals.get(team)
    if (total) total[0] = Math.max(total[1], total[0] - bytes)
  }
  for (const { project, deleted, bytes } of isNeeded && sources.tracking.isUsed
    ? await sources.tracking.read('content')
    : []) {
    const total = totals.get(retainedProject(state, project)?.team ?? '')
    if (total && (deleted || trashedProject(state, project))) total[1] = Math.min(total[0], total[1] + bytes)
  }
  const usage = Array.from(totals, ([team, [used, trash]]) =>
    trash ? ([team, used, trash] as const) : ([team, used] as const),
  ).sort()
  if (String(usage) !== String(state.cluster.first()?.team_storage ?? []))
    await sources.cluster.propose({ type: 'teams.storage', usage }, { kind: 'system' })
}
