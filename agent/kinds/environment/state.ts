import { ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { SelectEnvironment } from '../../state/commands/resources.ts'
import { resourceKey } from '../../state/references.ts'
import { theCluster } from '../../state/state.ts'
import type { Transaction } from '../../state/transaction.ts'
import type { KindTable } from '../table.ts'

export const environmentTable: KindTable<'environment'> = {
  // Images are not references: a node pulls or fetches them by name when a task starts.
  refs: () => [],

  /** Whoever controls the cluster's default runs code with every user's secrets, so only admins may change it. */
  checkChange(tx, { id }, after) {
    if (tx.get('cluster', theCluster)?.default_environment !== id) return
    const user = tx.actor.startsWith('user:') ? tx.get('users', tx.actor.slice('user:'.length)) : undefined
    if (user?.role !== 'admin')
      throw new ProblemError(
        'forbidden',
        `Only an admin can change ${id}, because it is the cluster's default environment.`,
      )
    if (after?.sharing.visibility !== 'everyone')
      throw new ProblemError(
        'conflict',
        `${id} is the cluster's default environment, so it must stay available to all users.`,
        {
          hint: 'First choose another one with `submarine environment default --cluster NAME`, or use --unset.',
        },
      )
  },
}

/** Sets or removes the default environment of a user or of the cluster. */
export function selectEnvironment(tx: Transaction, { id, for_user: user }: SelectEnvironment): void {
  const key = id === null ? undefined : resourceKey({ kind: 'environment', id })
  const row = key && tx.getOrThrow('resources', key, 'environment')
  if (user !== null)
    return tx.put('users', user, { ...tx.getOrThrow('users', user, 'user'), default_environment: id })
  if (row && tx.get('users', row.owner)?.role !== 'admin')
    throw new ProblemError(
      'conflict',
      `The cluster's default environment must be owned by an admin, and ${id} is not.`,
      {
        hint: 'Create a copy with `submarine environment set NAME --image IMAGE`, and make that the default.',
      },
    )
  if (row) tx.put('resources', key, { ...row, sharing: { ...row.sharing, visibility: 'everyone' } })
  const cluster = tx.getOrThrow('cluster', theCluster, 'cluster')
  tx.put('cluster', theCluster, { ...cluster, default_environment: id })
  const { who } = tx
  const text =
    id === null
      ? message('cluster.default_environment_unset', { who })
      : message('cluster.default_environment_set', { who, id })
  tx.event('cluster.default_environment_set', { kind: 'cluster', id: cluster.id }, text)
}
