import { randomBytes } from 'node:crypto'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { DiskStore, EMPTY_CONF, levelDisk } from '../../../raft/index.ts'
import { stateLevel } from '../../daemon/version.ts'
import type { CommandOf } from '../../state/commands.ts'
import { createCa, createKeyAndRequest, signNode } from '../../pki/crypto/ca.ts'
import { checkUnused, initFolder } from '../../store/data-directory/data-folder.ts'
import { writeFileDurably } from '../../store/data-directory/files.ts'
import { hashPassword, newClusterKey, newPassword, seal } from '../../pki/crypto/seal.ts'
import { nodeIdOf } from '../../state/nodes/rules.ts'
import { caKeyContext, hostsOf } from '../../pki/signer.ts'
import { whenAbsent } from '../../store/disk.ts'

/** The command that creates the cluster. The first node stores it until it is committed. */
export interface Founding {
  readonly command: CommandOf<'cluster.create'>
  /** The admin password, shown once after the cluster is created. */
  readonly password: string
}

export interface Founder {
  readonly data: string
  readonly clusterName: string
  readonly name: string
  readonly address: string
  /** The first admin's password. The default is a generated one-time password. */
  readonly password?: string | undefined
}

const foundingFile = 'founding.json'
/** The founder's member id; the state machine hands out the next ones. */
const first = 1

/** Creates the data directory of a new cluster's first node: the CA, keys, identity and a single-voter Raft log. */
export async function foundCluster({
  data,
  clusterName,
  name,
  address,
  password: chosen,
}: Founder): Promise<void> {
  await checkUnused(data)
  const id = randomBytes(8).toString('hex')
  const ca = await createCa(clusterName)
  const clusterKey = newClusterKey()
  const password = chosen ?? newPassword()
  const once = chosen === undefined ? { must_change: true } : {}
  const { key, request } = await createKeyAndRequest()
  const cert = await signNode({ ca, request, cluster: id, member: first, name, hosts: hostsOf(address) })
  const founding: Founding = {
    password,
    command: {
      type: 'cluster.create',
      id,
      name: clusterName,
      ca: ca.cert,
      sealed_ca_key: seal(clusterKey, ca.key, caKeyContext(id)),
      admin: { name: 'admin', password_hash: await hashPassword(password), ...once },
      node: { name, address, state_level: stateLevel },
    },
  }
  await initFolder(data, {
    identity: {
      cluster: id,
      cluster_name: clusterName,
      member: first,
      node: nodeIdOf(first),
      name,
      created_at: new Date().toISOString(),
    },
    credentials: { ca: ca.cert, cert, key },
    clusterKey,
    prepare: async (directories) => {
      await writeFileDurably(join(data, foundingFile), JSON.stringify(founding), 0o600)
      const conf = { ...EMPTY_CONF, voters: [first] }
      await (await DiskStore.create(levelDisk(directories.log), { id: first, clusterId: id, conf })).close()
    },
  })
}

export async function readFounding(data: string): Promise<Founding | undefined> {
  const text = await readFile(join(data, foundingFile), 'utf8').catch(whenAbsent)
  return text === undefined ? undefined : (JSON.parse(text) as Founding)
}

export const forgetFounding = (data: string): Promise<void> => rm(join(data, foundingFile), { force: true })
