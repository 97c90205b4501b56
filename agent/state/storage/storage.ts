import {
  formatBytes,
  limits,
  ProblemError,
  type StoredReason,
  type WorkloadSpec,
} from '../../../contract/index.ts'
import { volumeUses } from '../../../contract/kinds/volume.ts'
import { imageBytesOf } from '../images/image-storage.ts'
import { sharedKernelBytes } from '../images/kernel-storage.ts'
import { modelsOwnedBy, treesOfModel } from '../resources/models.ts'
import type { CommandOf } from '../commands.ts'
import { memoize } from '../core/memoize.ts'
import { type State, type StorageParts, type StoredOutput, theCluster, type TrashRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { outputsByUser, payersOf, uploadsByUser } from './storage-totals.ts'
import {
  teamVolumeBytes,
  unsyncedBytesOf,
  volumeBytesOf,
  volumeIn,
  type VolumeRow,
  volumeTeam,
} from '../volumes/queries.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { trashAdvice } from '../../../contract/messages/format.ts'
import { editorOf } from '../../../contract/notebooks/editors.ts'

export const noStorage: StorageParts = { uploads: 0, outputs: 0, volumes: 0, models: 0, images: 0, trash: 0 }
const partNames = Object.keys(noStorage) as (keyof StorageParts)[]
const totalOf = (parts: StorageParts) => partNames.reduce((sum, part) => sum + parts[part], 0)

const measurementOf = ({ cluster }: State, user: string) =>
  cluster.first()?.user_storage?.find((one) => one.user === user)

/**
 * Returns a user's stored bytes, their storage quota, and the bytes that emptying their trash would free. It reads cached
 * totals, not every row.
 */
export function storageOf(state: State, user: string): { used: number; limit: number; trash: number } {
  const parts = correctedParts(state, user, -Infinity)
  const limitOf = (subject: string) => state.quotas.get(subject)?.limits.storage
  return {
    used: Math.max(0, totalOf(parts)),
    limit: limitOf(`user:${user}`) ?? limitOf('user:*') ?? limits.defaultStorageBytes,
    trash: Math.max(0, parts.trash),
  }
}

/** Returns a user's stored bytes by kind. Content that several kinds share counts for one of them. */
export const storageParts = (state: State, user: string): StorageParts => correctedParts(state, user, 0)

/** A part can be negative between a deletion and the next measurement. */
function correctedParts(state: State, user: string, min: number): StorageParts {
  const parts = { ...nominalParts(state, user) }
  const { corrections = noStorage } = measurementOf(state, user) ?? {}
  for (const part of partNames) parts[part] = Math.max(min, parts[part] + corrections[part])
  return parts
}

/** Skips an outdated measurement, but never two in a row. A user could otherwise keep an old discount by adding new ones. */
export function setCorrections(
  tx: Transaction,
  { user, corrections, read_at }: CommandOf<'user.storage'>,
): void {
  const known = measurementOf(tx.state, user)
  const skips = known && read_at < known.read_at && !known.has_skipped
  putMeasurement(tx, skips ? { ...known, has_skipped: true } : { user, corrections, read_at })
}

function putMeasurement(tx: Transaction, one: NonNullable<ReturnType<typeof measurementOf>>): void {
  const cluster = tx.getOrThrow('cluster', theCluster, 'cluster')
  const others = cluster.user_storage?.filter(({ user }) => user !== one.user) ?? []
  tx.put('cluster', theCluster, { ...cluster, user_storage: [...others, one] })
}

/** Stops new data from counting twice until the next measurement. The user already pays for `bytes` of it. */
export function discount(tx: Transaction, user: string, part: keyof StorageParts, bytes: number): void {
  if (bytes <= 0) return
  const { corrections = noStorage, ...known } = measurementOf(tx.state, user) ?? {}
  putMeasurement(tx, {
    ...known,
    user,
    corrections: { ...corrections, [part]: corrections[part] - bytes },
    read_at: tx.index,
  })
}

/** Returns the running totals. Outputs include logs and runs, also those in the archive or the trash. */
export function nominalParts(state: State, user: string): StorageParts {
  const archived = state.archive.first()?.stored.find(([owner]) => owner === user)?.[1] ?? 0
  const runs = state.tracking.first()?.usage.find(([owner]) => owner === user)?.[1] ?? 0
  const { trees = [], unsynced = 0 } = trashedData(state.trash).get(user) ?? {}
  return {
    uploads: uploadsByUser(state).get(user, 0),
    outputs: outputsByUser(state).get(user, 0) - sharedKernelBytes(state, user) + archived + runs,
    volumes: volumeBytesOf(state, user),
    models: treeBytesOf(state, user, modelsOwnedBy(state, user).flatMap(treesOfModel)),
    images: imageBytesOf(state, user),
    trash: treeBytesOf(state, user, trees) + unsynced,
  }
}

/** Most entries are experiments, which have no trees here. */
const trashedData = memoize((trash: State['trash']) => {
  const personal = [...trash.values()].filter((row) => row.kind !== 'volume' || !volumeTeam(volumeIn(row)))
  const byOwner = Map.groupBy(personal, ({ owner }) => owner)
  // One tree can be recorded with different sizes, and the order of a table differs between nodes.
  const bySize = (a: StoredOutput, b: StoredOutput) => (a.stored ?? 0) - (b.stored ?? 0)
  const dataOf = (rows: TrashRow[]) => ({
    trees: rows.flatMap(({ trees }) => trees).sort(bySize),
    unsynced: rows.reduce((sum, row) => sum + unsyncedBytesOf(row), 0),
  })
  return new Map(byOwner.entries().map(([owner, rows]) => [owner, dataOf(rows)]))
})

/** A tree counts once, and not at all while the user is still charged for its upload. */
function treeBytesOf(state: State, user: string, trees: readonly StoredOutput[]): number {
  const bytes = new Map<string, number>()
  for (const { sha256, stored = 0 } of trees) {
    const upload = state.blobs.get(sha256)
    if (!upload?.tree || !payersOf(upload).includes(user)) bytes.set(sha256, stored)
  }
  return bytes.values().reduce((sum, one) => sum + one, 0)
}

/** Throws ProblemError `storage_quota_exceeded` if a change adds more than the user's quota has left. */
export function checkAddedStorage(before: State, after: State, user: string, paid = 0): void {
  const added = storageOf(after, user).used - storageOf(before, user).used
  if (added > 0 && !isCheapCopy(before, user, added, paid)) checkStorage(before, user, added)
}

/**
 * Whether a tree adds little more than its manifest to `paid` bytes that the user already stores. That is allowed up to
 * twice the quota, so that a user can keep the best checkpoint as a model before deleting its experiment.
 */
export function isCheapCopy(state: State, user: string, added: number, paid: number): boolean {
  if (added >= paid / 100) return false
  const { used, limit } = storageOf(state, user)
  return used + added <= 2 * limit
}

/** Throws ProblemError `storage_quota_exceeded` if the user is at the quota, or `added` bytes of `what` would exceed it. */
export function checkStorage(state: State, user: string, added = 0, what = 'upload'): void {
  const { used, limit, trash } = storageOf(state, user)
  if (used < limit && used + added <= limit) return
  const usage = `${user} uses ${formatBytes(used)} of the ${formatBytes(limit)} storage quota`
  throw new ProblemError(
    'storage_quota_exceeded',
    used < limit
      ? `${usage}, and the ${what} needs more than the ${formatBytes(limit - used)} left.${trashAdvice(trash)}`
      : `${usage}.${trashAdvice(trash)}`,
  )
}

/** Like `checkStorage`, but allows a shell or session with a volume, in which the user can delete files. */
export function checkSubmission(state: State, user: string, spec: WorkloadSpec): void {
  if (canFreeStorage(spec)) return
  checkStorage(state, user)
  checkTeamStorage(state, spec.team)
}

function canFreeStorage(spec: WorkloadSpec): boolean {
  const isSession = Object.values(spec.roles).some(({ command, server }) => server && editorOf(command))
  return (!!spec.interactive || isSession) && volumeUses(spec).length > 0
}

/** Returns the pending reason of a job or session whose owner is at the storage quota, or null. */
export function overStorage(
  state: State,
  id: string,
  usageOf = (user: string) => storageOf(state, user),
): StoredReason | null {
  const row = state.workloads.get(id)
  if (!row || !['experiment', 'session'].includes(row.kind) || canFreeStorage(row.spec)) return null
  const { trash, ...usage } = usageOf(row.owner)
  if (usage.used < usage.limit) return null
  return {
    code: 'storage_quota_exceeded',
    text: message('pending.storage', { user: row.owner, ...usage, ...(trash > 0 && { trash }) }),
  }
}

/** Returns a team's stored bytes as last measured, plus its volumes, and its storage quota in bytes if it has one. */
export function teamStorageOf(
  state: State,
  team: string,
): { used: number; limit: number | null; trash: number } {
  const { cluster, quotas } = state
  const volumes = teamVolumeBytes(state, team)
  const [, used = 0, trash = 0] = cluster.first()?.team_storage?.find(([name]) => name === team) ?? []
  return {
    used: used + volumes.used,
    trash: trash + volumes.trash,
    limit: quotas.get(`team:${team}`)?.limits.storage ?? quotas.get('team:*')?.limits.storage ?? null,
  }
}

/** Like `storageOf`, for the user or team that pays for a volume. A team whose quota was removed gets that of a new user. */
export function payerStorageOf(state: State, row: VolumeRow): ReturnType<typeof storageOf> {
  const team = volumeTeam(row)
  if (!team) return storageOf(state, row.owner)
  const { limit, ...usage } = teamStorageOf(state, team)
  return { ...usage, limit: limit ?? storageOf(state, '*').limit }
}

/** Throws ProblemError `storage_quota_exceeded` if the team is at its quota. */
export function checkTeamStorage(state: State, team: string | null | undefined): void {
  if (!team) return
  const { used, limit, trash } = teamStorageOf(state, team)
  if (limit === null || used < limit) return
  throw new ProblemError(
    'storage_quota_exceeded',
    `Team ${team} uses ${formatBytes(used)} of its ${formatBytes(limit)} storage quota.${trashAdvice(trash)}`,
    {
      hint: 'Delete experiments, models, datasets or volume files of the team and empty the trash, or ask an admin to raise the quota. `submarine storage disks` shows what takes the space.',
    },
  )
}
