import type { Logger } from 'pino'
import { message } from '../../contract/messages/cluster.ts'
import type { RaftDriver } from '../../raft/index.ts'
import type { Member } from '../cluster/member.ts'
import { fetchImage, serveImage } from '../cluster/rebuild.ts'
import { ReplicaCheck } from '../cluster/replica-check.ts'
import { memberIn } from '../state/nodes/rules.ts'
import type { AgentContext } from './context.ts'
import type { Core } from './cluster.ts'
import type { Stores } from './stores.ts'

/** Starts the replica check. Resolves when this replica must be rebuilt. */
export function watchReplicas(
  { folder, log, started }: AgentContext,
  { machine, damage }: Stores,
  { cluster, raft }: Core,
): Promise<void> {
  const digestAt = (index: number) => machine.digestAt(index)
  serveImage(cluster, raft, digestAt)
  if (damage) void reportDamage(cluster, damage, log)
  return new Promise((outdated) => {
    const check = new ReplicaCheck({
      cluster,
      digestAt,
      handOver: (nodes) => giveLeadership(raft, nodes),
      rebuild: async (right) => {
        await fetchImage(folder.path, cluster, raft, right)
        outdated()
      },
      log,
    })
    started.add(check, (it) => it.stop())
  })
}

async function giveLeadership(raft: RaftDriver, nodes: readonly string[]): Promise<boolean> {
  const { id, conf } = raft.status()
  const to = nodes.map(memberIn).find((member) => member && member !== id && conf.voters.includes(member))
  if (to) await raft.transferLeadership(to)
  return to !== undefined
}

async function reportDamage(cluster: Member, damage: string, log: Logger): Promise<void> {
  const text = message('replica.repaired', { cause: damage })
  const { node } = cluster.self
  await cluster
    .propose(
      { type: 'node.replica', node, differs: false, text },
      { kind: 'node', node },
      { timeoutMs: 60_000 },
    )
    .catch((error: unknown) => log.warn({ err: error }, 'failed to report the state corruption'))
}
