import {
  formatBytes,
  limits,
  ProblemError,
  type StoredReason,
  type WorkloadSpec,
} from '../../../contract/index.ts'
import { volumeUses } from '../../../contract/kinds/volume.ts'
import { imageBytesOf } from '../image-storage.ts'
import { sharedKernelBytes } from '../kernel-storage.ts'
import { modelsOwnedBy, treesOfModel } from '../models.ts'
import type { State } from '../state.ts'
import { outputsByUser, payersOf, uploadsByUser } from '../storage-totals.ts'
import { volumeBytesOf } from '../volumes.ts'
import { supportsLevel } from './upgrade.ts'
import { message } from '../../../contract/messages/cluster.ts'

/** Returns a user's stored bytes and storage quota in bytes. It reads cached totals, not every row. */
export function storageOf(state: State, user: string): { used: number; limit: number } {
  const { uploads, outputs, volumes, models, images } = storageParts(state, user)
  const limitOf = (subject: string) => state.quotas.get(subject)?.limits.storage
  return {
    used: uploads + outputs + volumes + models + images,
    limit: limitOf(`user:${user}`) ?? limitOf('user:*') ?? limits.defaultStorageBytes,
  }
}

/** Returns a user's stored bytes by kind. Outputs include logs and runs, also of archived workloads. */
export function storageParts(
  state: State,
  user: string,
): Record<'uploads' | 'outputs' | 'volumes' | 'models' | 'images', number> {
  const archived = state.archive.first()?.stored.find(([owner]) => owner === user)?.[1] ?? 0
  const runs = state.tracking.first()?.usage.find(([owner]) => owner === user)?.[1] ?? 0
  return {
    uploads: uploadsByUser(state).get(user, 0),
    outputs: outputsByUser(state).get(user, 0) - sharedKernelBytes(state, user) + archived + runs,
    volumes: volumeBytesOf(state, user),
    models: modelBytesOf(state, user),
    // Rules check the quota, and must agree with the nodes of version 0.2, which do not count images.
    images: supportsLevel(state, 2) ? imageBytesOf(state, user) : 0,
  }
}

/** A tree counts once, and not at all while the user is still charged for its upload. */
function modelBytesOf(state: State, user: string): number {
  const bytes = new Map<string, number>()
  for (const { sha256, stored } of modelsOwnedBy(state, user).flatMap(treesOfModel)) {
    const upload = state.blobs.get(sha256)
    if (!upload?.tree || !payersOf(upload).includes(user)) bytes.set(sha256, stored)
  }
  return bytes.values().reduce((sum, one) => sum + one, 0)
}

/** Throws ProblemError `storage_quota_exceeded` if a change adds more than the user's quota has left. */
export function checkAddedStorage(before: State, after: State, user: string): void {
  const added = storageOf(after, user).used - storageOf(before, user).used
  if (added > 0) checkStorage(before, user, added)
}

/** Throws ProblemError `storage_quota_exceeded` if the user is at the quota, or `added` bytes of `what` would exceed it. */
export function checkStorage(state: State, user: string, added = 0, what = 'upload'): void {
  const { used, limit } = storageOf(state, user)
  if (used < limit && used + added <= limit) return
  const usage = `${user} uses ${formatBytes(used)} of the ${formatBytes(limit)} storage quota`
  throw new ProblemError(
    'storage_quota_exceeded',
    used < limit
      ? `${usage}, and the ${what} needs more than the ${formatBytes(limit - used)} left.`
      : `${usage}.`,
  )
}

/** Like `checkStorage`, but allows an interactive workload with a volume, in which the user can delete files. */
export function checkSubmission(state: State, user: string, spec: WorkloadSpec): void {
  if (canFreeStorage(spec)) return
  checkStorage(state, user)
  checkTeamStorage(state, spec.team)
}

const canFreeStorage = (spec: WorkloadSpec) => !!spec.interactive && volumeUses(spec).length > 0

/** Returns the pending reason of a job or session whose owner is at the storage quota, or null. */
export function overStorage(
  state: State,
  id: string,
  usageOf = (user: string) => storageOf(state, user),
): StoredReason | null {
  const row = state.workloads.get(id)
  if (!row || !['experiment', 'session'].includes(row.kind) || canFreeStorage(row.spec)) return null
  const usage = usageOf(row.owner)
  if (usage.used < usage.limit) return null
  return { code: 'storage_quota_exceeded', text: message('pending.storage', { user: row.owner, ...usage }) }
}

/** Returns a team's stored bytes as last measured, and its storage quota in bytes if it has one. */
export function teamStorageOf(
  { cluster, quotas }: State,
  team: string,
): { used: number; limit: number | null } {
  return {
    used: cluster.first()?.team_storage?.find(([name]) => name === team)?.[1] ?? 0,
    limit: quotas.get(`team:${team}`)?.limits.storage ?? quotas.get('team:*')?.limits.storage ?? null,
  }
}

/** Throws ProblemError `storage_quota_exceeded` if the team is at its quota. */
export function checkTeamStorage(state: State, team: string | null | undefined): void {
  if (!team) return
  const { used, limit } = teamStorageOf(state, team)
  if (limit === null || used < limit) return
  throw new ProblemError(
    'storage_quota_exceeded',
    `Team ${team} uses ${formatBytes(used)} of its ${formatBytes(limit)} storage quota.`,
    {
      hint: 'Delete experiments, models or datasets of the team, or ask an admin to raise the quota. `submarine storage disks` shows what takes the space.',
    },
  )
}
