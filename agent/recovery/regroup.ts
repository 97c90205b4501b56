import { type EventCode, holdsResources, isFinal, type StoredReason } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { agentVersion, stateLevel } from '../daemon/version.ts'
import { replicatedContent, type SurvivingCopies } from '../state/storage/replicated-content.ts'
import { archiveOf, theArchive } from '../state/workloads/archive.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { isImageMissing } from '../state/images/queries.ts'
import { failGang, taskEvent } from '../state/workloads/status.ts'
import {
  type Archived,
  type StoredOutput,
  type PastAttempt,
  type State,
  type TaskRow,
  theCluster,
} from '../state/state.ts'
import { Transaction } from '../state/core/transaction.ts'
import type { StoredEvent } from '../store/metadata/state-db.ts'
import { isOnStorage, isStorageHolder } from '../state/storage/output-storage.ts'
import { isSupervised } from '../state/tasks/remote.ts'
import { moveUnsaved } from '../state/tasks/unsaved-rules.ts'
import { endSessionLogins } from '../state/users/session-login.ts'
import { migrate } from '../state/nodes/upgrade.ts'
import { migrateRows } from '../migrations/rows/steps.ts'

/** Describes a single-member cluster that continues from a known state. */
export interface NewGroup {
  readonly cluster: {
    readonly id: string
    readonly name: string
    readonly ca: string
    readonly sealed_ca_key: string
    /** The ID of the cluster key that encrypted the CA key. */
    readonly key: string
  }
  readonly node: { readonly name: string; readonly address: string }
  /** The old node whose tasks and files survive on this host. If absent, all data on nodes is considered lost. */
  readonly survivor?: string
  /** The digests of the items that a full backup has put on this host, and how many archived items they cover. */
  readonly restored?: { readonly digests: ReadonlySet<string>; readonly archived: number }
  /** Whether the old cluster's logins and tokens stay valid. */
  readonly keepTokens: boolean
  readonly event: { readonly code: EventCode; readonly text: Message }
}

export interface Regrouped {
  readonly state: State
  readonly events: readonly StoredEvent[]
  readonly member: number
  readonly node: string
  readonly lostNodes: readonly string[]
  readonly failedTasks: readonly string[]
  /** Converts an archived experiment for the new group. */
  readonly archived: (record: Archived) => Archived
}

/** Returns the initial state of the new group. All changes go through a normal transaction. */
export function regroup(state: State, index: number, at: string, group: NewGroup): Regrouped {
  const tx = new Transaction(state, index, at, 'system')
  const row = tx.getOrThrow('cluster', theCluster, 'cluster')
  const member = row.next_member
  const node = nodeIdOf(member)
  const { former_ca: _, ca_links, retention, ...retained } = row
  // Retain the cross-certificates for clients that trust an older CA, unless the CA was replaced.
  const links = ca_links && row.ca === group.cluster.ca ? { ca_links } : {}
  // The original cluster may still be running, and its newer outputs must not be deleted as unused.
  const output_targets = row.output_targets?.map((one) => ({ ...one, state: 'frozen' as const }))
  tx.put('cluster', theCluster, {
    ...retained,
    ...links,
    // A backup has older data and lacks newer pins, so its rules would delete data right after the restore.
    ...(retention && !group.restored && { retention }),
    ...(output_targets && { output_targets }),
    ...group.cluster,
    // A restore leaves the remote jobs alone, because the original cluster may still be running them.
    compute_owner: group.survivor ? (row.compute_owner ?? row.id) : group.cluster.id,
    next_member: member + 1,
  })
  tx.event(group.event.code, { kind: 'cluster', id: group.cluster.id }, group.event.text)
  for (const key of tx.state.joinTokens.keys()) tx.delete('joinTokens', key)
  if (!group.keepTokens) for (const key of tx.state.tokens.keys()) tx.delete('tokens', key)
  if (!group.keepTokens) for (const user of tx.state.users.keys()) endSessionLogins(tx, user, () => true)
  const lostNodes = replaceNodes(tx, group, member, node)
  // Only this version runs in the new group.
  migrate(tx, { version: agentVersion, level: stateLevel })
  migrateRows(tx, state)
  const here = copiesHere(group, node)
  for (const content of Object.values(replicatedContent)) content.recover(tx, here, lostNodes)
  moveUnsaved(tx, (was) => here.holders([was])[0])
  keepEngine(tx, here)
  keepReservations(tx, here)
  keepArchive(tx, here, group.restored?.archived ? [[node, group.restored.archived]] : [])
  stopBackups(tx)
  const failedTasks = failLost(tx, group, node)
  const { state: next, events } = tx.end()
  const stored = events.map((event) => {
    const workload = event.subject.kind === 'task' ? next.tasks.get(event.subject.id)?.workload : undefined
    return { event, workload }
  })
  const archived = ({ workload, tasks }: Archived) => ({ workload, tasks: tasks.map(here.task) })
  return { state: next, events: stored, member, node, lostNodes, failedTasks, archived }
}

/** Replaces all nodes with the new one. Lost hosts can join again as new nodes, and reuse their names. */
function replaceNodes(tx: Transaction, group: NewGroup, member: number, id: string): string[] {
  const old = group.survivor === undefined ? undefined : tx.get('nodes', group.survivor)
  const lost = [...tx.state.nodes.values()].filter((row) => row.id !== group.survivor)
  for (const row of tx.state.nodes.values()) tx.delete('nodes', row.id)
  for (const row of lost)
    tx.record('node.lost', { kind: 'node', id: row.id }, { name: row.name, cause: group.event.text })
  const { name, address } = group.node
  tx.put('nodes', id, {
    id,
    name,
    member,
    address,
    joined_at: tx.at,
    joined_at_level: stateLevel,
    inventory: old?.inventory ?? null,
    allocatable: old?.allocatable ?? null,
    gpus: old?.gpus ?? [],
    ...(old?.labels ? { labels: old.labels } : {}),
  })
  tx.record('node.joined', { kind: 'node', id }, { name, id })
  return lost.map((row) => row.name)
}

/** Returns functions that drop the replicas on lost hosts, and assign the survivor's to the new node. */
function copiesHere({ survivor, restored }: NewGroup, node: string): SurvivingCopies {
  const nodeNow = (was: string | null) => (was !== null && was === survivor ? node : was)
  const holders = (were: readonly string[]) =>
    survivor !== undefined && were.includes(survivor) ? [node] : were.filter(isStorageHolder)
  const holdersOf = (item: Pick<StoredOutput, 'sha256' | 'holders'>) =>
    restored?.digests.has(item.sha256) && !isOnStorage(item) ? [node] : holders(item.holders)
  const keep = (stored: StoredOutput | null): StoredOutput | null =>
    stored && {
      ...stored,
      holders: holdersOf(stored),
      ...(stored.previous && { previous: { ...stored.previous, holders: holdersOf(stored.previous) } }),
    }
  const attempt = <T extends TaskRow | PastAttempt>(row: T): T => ({
    ...row,
    node: nodeNow(row.node),
    artifacts: keep(row.artifacts),
    log: keep(row.log),
    metrics: keep(row.metrics ?? null),
  })
  const task = (row: TaskRow): TaskRow => ({
    ...attempt(row),
    ...(row.past ? { past: row.past.map(attempt) } : {}),
  })
  return { holders, holdersOf, task }
}

/** This cluster may be a test copy or lack data, so its backups must not become the newest ones unnoticed. */
function stopBackups(tx: Transaction): void {
  const error =
    'The schedule was stopped by a restore or recovery. Set it again with `submarine cluster backup URL --cron`.'
  for (const [id, row] of tx.state.backups)
    if (row.cron) tx.put('backups', id, { ...row, next_run: null, copied_bytes: null, sealed: null, error })
    else tx.delete('backups', id)
}

/** Retains the survivor's images and image jobs. The jobs of lost hosts are dropped, because they would never finish. */
function keepEngine(tx: Transaction, here: SurvivingCopies): void {
  for (const [was, row] of tx.state.engineImages) {
    tx.delete('engineImages', was)
    for (const node of here.holders([was])) tx.put('engineImages', node, row)
  }
  for (const [key, job] of tx.state.imageJobs) {
    tx.delete('imageJobs', key)
    for (const node of here.holders([job.node])) tx.put('imageJobs', `${node}/${job.image}`, { ...job, node })
  }
}

function keepReservations(tx: Transaction, here: SurvivingCopies): void {
  for (const [key, row] of tx.state.reservations) {
    const nodes = here.holders(row.nodes)
    if (nodes.length) tx.put('reservations', key, { ...row, nodes })
    else tx.delete('reservations', key)
  }
}

/** Updates the archive's summary to match its converted records. */
function keepArchive(
  tx: Transaction,
  here: SurvivingCopies,
  restored: [node: string, count: number][],
): void {
  if (!tx.get('archive', theArchive)) return
  const archive = archiveOf(tx.state)
  const holders = new Map(restored)
  for (const [key, count] of Object.entries(archive.holders))
    for (const now of here.holders(key.split(','))) holders.set(now, (holders.get(now) ?? 0) + count)
  const images = Object.entries(archive.images).flatMap(([key, at]) => {
    const [was = '', id] = key.split('/')
    return here.holders([was]).map((now) => [`${now}/${id}`, at] as const)
  })
  const retained = { holders: Object.fromEntries(holders), images: Object.fromEntries(images) }
  tx.put('archive', theArchive, { ...archive, ...retained })
}

/** Fails the tasks that ran on a lost host or need code that was stored only there. They would never end otherwise. */
function failLost(tx: Transaction, { event, survivor }: NewGroup, node: string): string[] {
  const failed: string[] = []
  for (const { id } of tx.state.tasks.values()) {
    // Failing one of a gang may have ended others.
    const task = tx.getOrThrow('tasks', id, 'task')
    // After a recovery, the new node adopts it.
    if (survivor && isSupervised(task)) continue
    const reason = isFinal(task.state) ? undefined : reasonToFail(tx, task, node, event.text)
    if (!reason) continue
    tx.put('tasks', id, {
      ...task,
      state: 'Failed',
      reason,
      token_sha256: null,
      finished_at: tx.at,
      ...(task.saving && { saving: null }),
      ...(task.suspension && { suspension: null }),
    })
    taskEvent(tx, task, 'Failed', reason)
    failGang(tx, task.workload)
    failed.push(id)
  }
  return failed
}

function reasonToFail(tx: Transaction, task: TaskRow, node: string, lost: Message): StoredReason | undefined {
  if (holdsResources(task.state))
    return task.node === node
      ? undefined
      : { code: 'node_lost', text: message('lost.outcome', { cause: lost }) }
  const spec = tx.get('workloads', task.workload)?.spec
  const { image } =
    Object.values(spec?.roles ?? {}).find(
      ({ image_digest }) => image_digest && isImageMissing(tx.state, image_digest),
    ) ?? {}
  if (image) return { code: 'image_missing', text: message('lost.image', { image, cause: lost }) }
  const upload = spec?.code?.upload
  if (upload === undefined || tx.get('blobs', upload)) return undefined
  return { code: 'code_lost', text: message('lost.code', { cause: lost }) }
}
