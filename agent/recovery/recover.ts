import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { ProblemError, holdsResources } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import {
  DiskStore,
  isVoter,
  levelDisk,
  members,
  type Replayed,
  replayAll,
  StoreError,
} from '../../raft/index.ts'
import {
  type DataFolder,
  openFolder,
  writeClusterKeys,
  writeCredentials,
  writeIdentity,
} from '../store/data-directory/data-folder.ts'
import { keyId, openEnvelope } from '../pki/crypto/envelope.ts'
import { type History, isHistory, readImage } from '../store/metadata/snapshot.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { sealedIn } from '../state/nodes/sealed.ts'
import type { SealedPlace } from '../state/settings/rows.ts'
import { caKeyContext } from '../pki/signer.ts'
import { ClusterStateMachine } from '../cluster/state-machine.ts'
import { type ClusterRow, type State, theCluster } from '../state/state.ts'
import { StateDamaged, StateDb } from '../store/metadata/state-db.ts'
import {
  type Authority,
  credentialsOf,
  indexGap,
  newAuthority,
  newClusterId,
  sealedBy,
  sizes,
  writeLog,
} from './new-group.ts'
import { regroup } from './regroup.ts'
import { beginSwap, commitSwap, resumeSwap } from './swap.ts'
import type { RecoveryPlan, Recovered } from '../../contract/cluster/recovery.ts'

export interface Recovery {
  readonly plan: RecoveryPlan
  /** Makes this member the only one of a new group. */
  carryOut(): Promise<Recovered>
  close(): Promise<void>
}

interface Survivor {
  readonly folder: DataFolder
  readonly machine: ClusterStateMachine
  readonly end: Replayed
  readonly row: ClusterRow
  readonly lastWritten: string
}

/**
 * Opens a stopped member's data directory, to recover the cluster after a permanent loss of quorum. An interrupted
 * recovery is finished first. Throws ProblemError if the agent is running or the data is corrupt.
 */
export async function openRecovery(data: string): Promise<Recovery | { readonly finished: string }> {
  const finished = await resumeSwap(data)
  if (finished) return { finished }
  const directory = await openFolder(data)
  try {
    const survivor = await openSurvivor(directory)
    const plan = planOf(survivor)
    const close = async () => {
      await survivor.machine.close()
      await directory.close()
    }
    if (isAlone(plan)) {
      await survivor.machine.close()
      throw alone(plan)
    }
    return { plan, carryOut: () => carryOut(survivor, plan), close }
  } catch (error) {
    await directory.close()
    throw error
  }
}

/** Whether this voter is already the only member. A recovery would then only change its ID. */
const isAlone = ({ members, role }: RecoveryPlan) => role === 'voter' && members.length === 1

const alone = ({ name, cluster }: RecoveryPlan) =>
  new ProblemError('conflict', `Nothing to recover: ${name} is already the only member of ${cluster.name}.`, {
    hint: 'Run `submarine agent start` with this data directory.',
  })

async function openSurvivor(dataDirectory: DataFolder): Promise<Survivor> {
  const { folders, identity } = dataDirectory
  const lastWritten = await newest(join(folders.log, 'log'))
  const who = { id: identity.member, clusterId: identity.cluster }
  const store = await DiskStore.open(levelDisk(folders.log), who).catch(throwDamaged)
  try {
    const machine = await ClusterStateMachine.open(await StateDb.open(folders.state)).catch(throwDamaged)
    try {
      const end = await replayAll({ store, stateMachine: machine }).catch(throwDamaged)
      const row = machine.state.cluster.get(theCluster)
      if (!row) throw noState(dataDirectory.path)
      return { folder: dataDirectory, machine, end, row, lastWritten }
    } catch (error) {
      await machine.close()
      throw error
    }
  } finally {
    await store.close()
  }
}

function planOf({ folder, machine, end, row, lastWritten }: Survivor): RecoveryPlan {
  const { identity, path } = folder
  const { state } = machine
  const running = [...state.tasks.values()].filter(
    (task) => holdsResources(task.state) && task.runtime !== 'remote',
  )
  const here = (node: string | null) => node === identity.node
  const same_authority = keyInUse(folder, row) !== undefined
  return {
    data: path,
    cluster: { id: row.id, name: row.name },
    node: identity.node,
    name: identity.name,
    address: state.nodes.get(identity.node)?.address ?? '',
    role: roleIn(end, identity.member),
    index: end.index,
    term: end.term,
    uncertain: end.index - end.commit,
    last_written: lastWritten,
    members: membersOf(state, end, identity.member),
    ...sizes(state),
    running_here: running.filter((task) => here(task.node)).map(({ id }) => id),
    running_elsewhere: running.filter((task) => !here(task.node)).map(({ id }) => id),
    same_authority,
    set_again: same_authority ? [] : [...sealedIn(state)].flatMap(({ table, id }) => nameOf(table, id) ?? []),
  }
}

/** Returns the display name of an encrypted value. The CA key has none, because it is regenerated. */
function nameOf(table: SealedPlace['table'], id: string): string | undefined {
  if (table === 'resources') return id.replace(':', ' ')
  if (table === 'publicAccess') return 'TLS certificate of the public URLs'
  if (table === 'notificationSettings') return 'SMTP password'
  const kinds = {
    cluster: undefined,
    backups: undefined,
    registries: 'registry',
    identityProviders: 'identity provider',
  } as const
  const kind = kinds[table]
  return kind && `${kind} ${id}`
}

function roleIn({ conf }: Replayed, member: number): RecoveryPlan['role'] {
  if (isVoter(conf, member)) return 'voter'
  return members(conf).includes(member) ? 'learner' : 'not a member yet'
}

function membersOf(state: State, end: Replayed, self: number): RecoveryPlan['members'] {
  return members(end.conf).map((member) => {
    const node = nodeIdOf(member)
    const { name = '?', address = '?' } = state.nodes.get(node) ?? {}
    return { node, name, address, role: roleIn(end, member), here: member === self }
  })
}

async function carryOut({ folder, machine, end, row }: Survivor, plan: RecoveryPlan): Promise<Recovered> {
  const { path: data, identity } = folder
  const now = new Date().toISOString()
  const cluster = { id: newClusterId(), name: row.name }
  const authority = await caOf(folder, row)
  const at = { cluster: cluster.id, index: end.index + indexGap, term: end.term + 1 }
  const { name } = identity
  const { address } = plan
  const group = regroup(machine.state, at.index, now, {
    cluster: { ...cluster, ca: authority.ca.cert, ...sealedBy(authority, cluster.id) },
    node: { name, address },
    survivor: identity.node,
    keepTokens: true,
    event: { code: 'cluster.recovered', text: message('cluster.recovered', { name, index: end.index }) },
  })
  const { member, node } = group
  const staging = await beginSwap(data)
  await writeLog(join(staging, 'log'), at, group, () => historyOf(machine))
  await writeCredentials(
    staging,
    await credentialsOf(authority, { cluster: cluster.id, member, name, address }),
  )
  await writeClusterKeys(staging, [authority.clusterKey])
  const formerly = [...(identity.formerly ?? []), { cluster: identity.cluster, node: identity.node }]
  await writeIdentity(staging, {
    cluster: cluster.id,
    cluster_name: cluster.name,
    member,
    node,
    name,
    created_at: now,
    formerly,
  })
  // Its files are moved next.
  await machine.close()
  const aside = await commitSwap(data, `before-recovery-${cluster.id}`)
  return { cluster, node, name, aside, lost_nodes: group.lostNodes, failed_tasks: group.failedTasks }
}

/** Returns the existing CA if this member has the cluster key, or else a new one. */
async function caOf(dataDirectory: DataFolder, row: ClusterRow): Promise<Authority> {
  const clusterKey = keyInUse(dataDirectory, row)
  if (!clusterKey) return newAuthority(row.name)
  const key = openEnvelope(clusterKey, row.sealed_ca_key, caKeyContext(row.id))
  return { ca: { cert: row.ca, key }, clusterKey }
}

const keyInUse = ({ clusterKeys }: DataFolder, { key }: ClusterRow): Buffer | undefined =>
  key === undefined ? clusterKeys[0] : clusterKeys.find((one) => keyId(one) === key)

async function* historyOf(machine: ClusterStateMachine): AsyncGenerator<History> {
  for await (const line of readImage(machine.snapshot().data)) if (isHistory(line)) yield line
}

async function newest(directory: string): Promise<string> {
  const times = (await readdir(directory).catch(() => [])).map(
    async (name) => (await stat(join(directory, name))).mtimeMs,
  )
  return new Date(Math.max(0, ...(await Promise.all(times)))).toISOString()
}

function throwDamaged(error: unknown): never {
  if (error instanceof StateDamaged)
    throw new ProblemError('conflict', error.message, { hint: error.hint, cause: error })
  if (error instanceof StoreError)
    throw new ProblemError('conflict', error.message, {
      hint: 'This data directory cannot be used for recovery. Try another surviving node, or restore a backup with `submarine cluster restore`.',
      cause: error,
    })
  throw error
}

const noState = (data: string) =>
  new ProblemError('conflict', `Data directory ${data} never received the cluster state.`, {
    hint: 'Recover from another surviving node, or restore a backup with `submarine cluster restore`.',
  })
