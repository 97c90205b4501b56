import { ProblemError } from '../../../contract/index.ts'
import type { EnvironmentSettings } from '../../../contract/kinds/environment.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { SelectEnvironment } from '../../state/commands/resources.ts'
import { allBuilds, buildSharing, environmentSettingsOf } from '../../state/kernels.ts'
import { resourceKey } from '../../state/references.ts'
import { theCluster } from '../../state/state.ts'
import type { Transaction } from '../../state/transaction.ts'
import type { KindTable } from '../../state/kind-table.ts'

/** The settings that name an environment for all users. */
const programs = [
  ['jupyterlab', 'JupyterLab'],
  ['tensorboard', 'TensorBoard'],
] as const

export const environmentTable: KindTable<'environment'> = {
  // Images are not references: a node pulls or fetches them by name when a task starts.
  refs: ({ packages }) => (packages ? [`blob:${packages}`] : []),

  /** Whoever controls the cluster's default runs code with every user's secrets, so only admins may change it. */
  checkChange(tx, { id, team }, after) {
    const sharing = buildSharing({ team, sharing: after?.sharing ?? { visibility: 'private', shares: [] } })
    for (const row of allBuilds(tx.state))
      if (row.build.environment === id) tx.put('workloads', row.id, { ...row, sharing })
    const isDefault = tx.get('cluster', theCluster)?.default_environment === id
    const [setting, program] = programs.find(([key]) => environmentSettingsOf(tx.state)[key] === id) ?? []
    if (!isDefault && !setting) return
    const what = `the cluster's ${isDefault ? 'default' : program} environment`
    const user = tx.actor.startsWith('user:') ? tx.get('users', tx.actor.slice('user:'.length)) : undefined
    if (user?.role !== 'admin')
      throw new ProblemError('forbidden', `Only an admin can change ${id}, because it is ${what}.`)
    if (after?.sharing.visibility !== 'everyone')
      throw new ProblemError('conflict', `${id} is ${what}, so it must stay available to all users.`, {
        hint: isDefault
          ? 'First choose another one with `submarine environment default --all-users NAME`, or use --unset.'
          : `First run \`submarine environment settings --${setting} ""\`.`,
      })
  },
}

/** Sets or removes the default environment of a user or of the cluster. */
export function selectEnvironment(tx: Transaction, { id, for_user: user }: SelectEnvironment): void {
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

export function setSettings(tx: Transaction, { settings }: { settings: EnvironmentSettings }): void {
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
  const sharing = { ...row.sharing, visibility: 'everyone' } as const
  environmentTable.checkChange?.(tx, row, { sharing })
  tx.put('resources', key, { ...row, sharing })
}
