import { ProblemError } from '../../../contract/index.ts'
import { allBuilds, buildSharing, environmentSettingsOf } from '../../state/images/kernels.ts'
import { theCluster, type State } from '../../state/state.ts'
import type { KindTable } from '../../state/core/kind-table.ts'

/** The settings that name an environment for all users. */
export const programs = [
  ['jupyterlab', 'JupyterLab'],
  ['tensorboard', 'TensorBoard'],
] as const

export const isForAllUsers = (state: State, id: string): boolean =>
  state.cluster.get(theCluster)?.default_environment === id ||
  programs.some(([key]) => environmentSettingsOf(state)[key] === id)

export const environmentTable: KindTable<'environment'> = {
  deletion: 'permanent',
  // Images are not references: a node pulls or fetches them by name when a task starts.
  refs: ({ packages }) => (packages ? [`blob:${packages}`] : []),

  /** An environment for all users is trusted and built in the name of the admin who owns it. */
  checkOwnerDelete(tx, { id, owner }) {
    if (isForAllUsers(tx.state, id))
      throw new ProblemError(
        'conflict',
        `Cannot delete ${owner}: the cluster uses the environment ${id} for all users.`,
        {
          hint: 'First choose another one with `submarine environment default --all-users` or `submarine environment settings`.',
        },
      )
  },

  /** Whoever controls the cluster's default runs code with every user's secrets, so only admins may change it. */
  checkChange(tx, { id, owner, team }, after) {
    const sharing = after?.sharing ?? { visibility: 'private', shares: [] }
    for (const row of allBuilds(tx.state))
      if (row.build.environment === id)
        tx.put('workloads', row.id, { ...row, sharing: buildSharing({ owner, team, sharing }, row.owner) })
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
