import { isFinal, limits, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../../state/commands.ts'
import { awaitKernels } from '../../state/images/kernel-use.ts'
import { theCluster } from '../../state/state.ts'
import type { EnvironmentCommand } from './commands.ts'
import {
  allBuilds,
  buildSharing,
  isBuildInUse,
  isBuilt,
  kernelTreeOf,
  usableBuild,
} from '../../state/images/kernels.ts'
import { resourceKey, resourceOf } from '../../state/core/references.ts'
import type { Rules, Transaction } from '../../state/core/transaction.ts'
import { remove } from '../../state/deletion/workload-deletion.ts'
import { create } from '../../state/workloads/rules.ts'
import { environmentTable, programs, isForAllUsers } from './state.ts'
import { isOwnedByAdmins } from '../../state/resources/ownership.ts'
import { notAdopted } from '../../state/resources/rules.ts'

export const environmentRules: Rules<EnvironmentCommand> = {
  'environment.select': selectEnvironment,
  'environment.settings': setSettings,
  'build.ensure': ensureBuild,
  'workload.kernel_ended': awaitKernels,
}

function ensureBuild(
  tx: Transaction,
  { key, environment, owner, spec, base = '', reuse }: CommandOf<'build.ensure'>,
): { id: string } {
  const known = usableBuild(tx.state, key)
  if (known) return { id: known.id }
  const id = `bld-${Date.parse(tx.at).toString(36)}-${tx.index.toString(36)}`
  create(tx, { type: 'workload.create', kind: 'build', id, spec, owner })
  evictOldest(tx, owner)
  const shared = environment === null ? undefined : resourceOf(tx.state, 'environment', environment)
  const earlier = kernelTreeOf(tx.state, base) && tx.get('workloads', base)
  const isReusable = earlier?.owner === owner && earlier.build?.environment === environment
  tx.put('workloads', id, {
    ...tx.getOrThrow('workloads', id, 'workload'),
    build: { key, environment, used_at: tx.at, ...(isReusable && { base }), ...(reuse && { reuse }) },
    ...(shared && { sharing: buildSharing(shared, owner) }),
  })
  return { id }
}

/** Deletes a failed build, or else the least recently used one, if a user is at the limit. */
function evictOldest(tx: Transaction, owner: string): void {
  const own = allBuilds(tx.state).filter((row) => row.owner === owner)
  if (own.length < limits.kernelsPerUser) return
  const unused = own
    .filter(({ id, state }) => isFinal(state) && !isBuildInUse(tx.state, id))
    .sort((a, b) => Date.parse(a.build.used_at) - Date.parse(b.build.used_at))
  const oldest = unused.find(({ id }) => !isBuilt(tx.state, id)) ?? unused[0]
  if (!oldest)
    throw new ProblemError('limit_exceeded', `${owner} already has ${own.length} package builds in use.`, {
      hint: 'Wait until some runs have finished. See `submarine environment kernel list`.',
    })
  remove(tx, { type: 'workload.delete', id: oldest.id })
}

/** Sets or removes the default environment of a user or of the cluster. */
function selectEnvironment(tx: Transaction, { id, for_user: user }: CommandOf<'environment.select'>): void {
  if (id !== null) tx.getOrThrow('resources', resourceKey({ kind: 'environment', id }), 'environment')
  if (user !== null)
    return tx.put('users', user, { ...tx.getOrThrow('users', user, 'user'), default_environment: id })
  if (id !== null) publish(tx, id, 'default')
  const cluster = tx.getOrThrow('cluster', theCluster, 'cluster')
  tx.put('cluster', theCluster, { ...cluster, default_environment: id })
  const { who } = tx
  const text =
    id === null
      ? message('cluster.default_environment_unset', { who })
      : message('cluster.default_environment_set', { who, id })
  tx.event('cluster.default_environment_set', { kind: 'cluster', id: cluster.id }, text)
}

function setSettings(tx: Transaction, { settings }: CommandOf<'environment.settings'>): void {
  for (const [key, program] of programs) if (settings[key]) publish(tx, settings[key], program)
  const cluster = tx.getOrThrow('cluster', theCluster, 'cluster')
  tx.put('cluster', theCluster, { ...cluster, environment_settings: settings })
  tx.record('cluster.environment_settings', { kind: 'cluster', id: cluster.id }, { who: tx.who })
}

/** Makes an admin's environment visible to all users. */
function publish(tx: Transaction, id: string, purpose: string): void {
  const key = resourceKey({ kind: 'environment', id })
  const row = tx.getOrThrow('resources', key, 'environment')
  if (tx.get('users', row.owner)?.role !== 'admin')
    throw new ProblemError(
      'conflict',
      `The cluster's ${purpose} environment must be owned by an admin, and ${id} is not.`,
      { hint: 'Create a copy with `submarine environment set`, and use that.' },
    )
  if (!isOwnedByAdmins(tx.state, row) && !isForAllUsers(tx.state, id)) throw notAdopted(row)
  const sharing = { ...row.sharing, visibility: 'everyone' } as const
  environmentTable.checkChange?.(tx, row, { sharing })
  tx.put('resources', key, { ...row, sharing })
}
