import { DiskStore, EMPTY_CONF, levelDisk } from '../../../raft/index.ts'
import { bundle, createKeyAndRequest } from '../../pki/crypto/ca.ts'
import { checkUnused, initFolder, makeData } from '../../store/data-directory/data-folder.ts'
import { requestJoin } from './request.ts'
import { AddressBook } from '../../peers/address-book.ts'

/** Joins a cluster with a single-use token, and creates a data directory with a certificate and an empty Raft log. */
export async function joinCluster(options: {
  data: string
  token: string
  name: string
  address: string
  tieBreaker?: boolean | undefined
}): Promise<void> {
  const { data, token, name, address } = options
  // Check this before the single-use token is spent.
  await checkUnused(data)
  await makeData(data)
  const { key, request } = await createKeyAndRequest()
  const role = options.tieBreaker ? ({ tie_breaker: true } as const) : {}
  const reply = await requestJoin(token, { name, address, request, ...role })
  const { cluster, member, node } = reply
  await initFolder(data, {
    identity: {
      cluster: cluster.id,
      cluster_name: cluster.name,
      member,
      node,
      name,
      ...role,
      created_at: new Date().toISOString(),
    },
    credentials: { ca: bundle(reply.ca, reply.former_ca ?? ''), cert: reply.certificate, key },
    prepare: async (directories) => {
      await (
        await DiskStore.create(levelDisk(directories.log), {
          id: member,
          clusterId: cluster.id,
          conf: EMPTY_CONF,
        })
      ).close()
      await AddressBook.seed(data, reply.peers)
    },
  })
}
