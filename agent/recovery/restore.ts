import { message } from '../../contract/messages/cluster.ts'
import { addressesOf, defaultName } from '../address.ts'
import { checkUnused, initFolder } from '../store/data-directory/data-folder.ts'
import { theCluster } from '../state/state.ts'
import { DiskDatabase } from '../tracking/database.ts'
import { openBackup } from './content.ts'
import {
  credentialsOf,
  indexGap,
  newAuthority,
  newClusterId,
  sealedBy,
  sizes,
  writeLog,
} from './new-group.ts'
import { regroup } from './regroup.ts'

export interface Restore {
  readonly file: string
  readonly passphrase: string
  readonly data: string
  /** The node name. The default is the host name. */
  readonly name?: string
  /** The HOST:PORT to advertise. */
  readonly advertise?: string
  /** Whether to create an independent copy, with its own CA and no logins. */
  readonly newCluster: boolean
  readonly now?: Date
}

export interface Restored {
  readonly cluster: { readonly id: string; readonly name: string }
  readonly node: string
  readonly name: string
  readonly taken_at: string
  readonly users: number
  readonly experiments: number
  /** The names of the nodes that must join again. */
  readonly lost_nodes: readonly string[]
  readonly failed_tasks: readonly string[]
  readonly same_authority: boolean
}

/**
 * Creates the data directory of a new cluster's first node from a backup. The cluster gets a new ID, so the old
 * members' certificates are rejected. If the CA is retained, clients continue to trust it.
 */
export async function restoreBackup(options: Restore): Promise<Restored> {
  const { file, passphrase, data, newCluster, name = defaultName(), now = new Date() } = options
  const { advertise: address } = addressesOf(options)
  await checkUnused(data)
  const backup = await openBackup(file, passphrase)
  const { header, state, clusterKey, caKey } = backup
  const old = state.cluster.get(theCluster)
  const cluster = { id: newClusterId(), name: header.cluster.name }
  const authority = newCluster
    ? await newAuthority(cluster.name)
    : { ca: { cert: old?.ca ?? '', key: caKey }, clusterKey }
  const index = header.index + indexGap
  const group = regroup(state, index, now.toISOString(), {
    cluster: { ...cluster, ca: authority.ca.cert, ...sealedBy(authority, cluster.id) },
    node: { name, address },
    keepTokens: !newCluster,
    event: { code: 'cluster.restored', text: message('cluster.restored', { at: header.taken_at }) },
  })
  const { member, node } = group
  await initFolder(data, {
    identity: {
      cluster: cluster.id,
      cluster_name: cluster.name,
      member,
      node,
      name,
      created_at: now.toISOString(),
    },
    credentials: await credentialsOf(authority, { cluster: cluster.id, member, name, address }),
    clusterKey: authority.clusterKey,
    prepare: async (folders) => {
      await writeLog(folders.log, { cluster: cluster.id, index, term: 1 }, group, backup.history)
      if (state.tracking.size) await (await DiskDatabase.open(data)).replace(backup.runs())
    },
  })
  return {
    cluster,
    node,
    name,
    taken_at: header.taken_at,
    ...sizes(group.state),
    lost_nodes: group.lostNodes,
    failed_tasks: group.failedTasks,
    same_authority: !newCluster,
  }
}
