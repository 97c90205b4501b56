import { randomBytes } from 'node:crypto'
import { beginWith, DiskStore, EMPTY_CONF, levelDisk } from '../../raft/index.ts'
import { createCa, createKeyAndRequest, type Credentials, type Pair, signNode } from '../pki/crypto/ca.ts'
import { keyId, sealEnvelope } from '../pki/crypto/envelope.ts'
import { type History, imageLines } from '../store/metadata/snapshot.ts'
import { caKeyContext, hostsOf } from '../pki/signer.ts'
import { archiveOf } from '../state/workloads/archive.ts'
import type { State } from '../state/state.ts'
import type { StoredEvent } from '../store/metadata/state-db.ts'
import type { Regrouped } from './regroup.ts'

/**
 * The gap between the old cluster's last known log index and the new one's first. It ensures that a resource version
 * remembered by a client is never in the future.
 */
export const indexGap = 1_000_000

export const newClusterId = (): string => randomBytes(8).toString('hex')

/** The CA and cluster key of the new group: the old ones if they are available, or else new ones. */
export interface Authority {
  readonly ca: Pair
  readonly clusterKey: Buffer
}

export const newAuthority = async (name: string): Promise<Authority> => ({
  ca: await createCa(name),
  clusterKey: randomBytes(32),
})

export const sealedBy = ({ ca, clusterKey }: Authority, cluster: string) => ({
  sealed_ca_key: sealEnvelope(clusterKey, ca.key, caKeyContext(cluster)),
  key: keyId(clusterKey),
})

export async function credentialsOf(
  { ca }: Authority,
  of: { cluster: string; member: number; name: string; address: string },
): Promise<Credentials> {
  const { key, request } = await createKeyAndRequest()
  const { cluster, member, name, address } = of
  return {
    ca: ca.cert,
    key,
    cert: await signNode({ ca, request, cluster, member, name, hosts: hostsOf(address) }),
  }
}

/** Writes a single-member Raft log that starts with the given state. */
export async function writeLog(
  directory: string,
  of: { cluster: string; index: number; term: number },
  { state, events, member, archived }: Regrouped,
  before: () => AsyncIterable<History>,
): Promise<void> {
  const identity = { id: member, clusterId: of.cluster }
  const store = await DiskStore.create(levelDisk(directory), { ...identity, conf: EMPTY_CONF })
  try {
    const at = { index: of.index, term: of.term, conf: { ...EMPTY_CONF, voters: [member] } }
    await beginWith(store, at, () => imageLines(state, both(before(), events, archived)))
  } finally {
    await store.close()
  }
}

async function* both(
  before: AsyncIterable<History>,
  after: readonly StoredEvent[],
  archived: Regrouped['archived'],
): AsyncGenerator<History> {
  for await (const one of before) yield 'archived' in one ? { archived: archived(one.archived) } : one
  yield* after
}

/** Returns the number of users and experiments in a state. */
export const sizes = (state: State) => ({
  users: state.users.size,
  experiments: state.workloads.size + archiveOf(state).workloads,
})
