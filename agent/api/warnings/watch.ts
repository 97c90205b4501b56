import type { NodeLoad } from '../../../contract/index.ts'
import { sameMessage } from '../../../contract/messages/catalog.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { type Chore, startChore } from '../../cluster-interface/leader-chore.ts'
import type { Log } from '../../daemon/log.ts'
import { system } from '../../state/commands.ts'
import type { Warning } from '../../state/nodes/rows.ts'
import { isSameEpisode, openWarnings } from '../../state/nodes/warnings.ts'
import { period } from '../../time/time-scale.ts'
import { aboutCertificate } from '../cluster/warnings.ts'
import { checkBackups, checkDisks, checkJobs, checkNode, unchanged } from './checks.ts'

export interface WarningWatchOptions {
  readonly cluster: Cluster
  readonly log: Log
  /** Returns a node's history of the last weeks, with one point per hour. */
  readonly historyOf: (node: string) => Promise<NodeLoad>
  readonly now?: () => number
}

const forecastEveryMs = 15 * 60_000

/** On the leader, keeps the cluster's open warnings up to date. They are replicated, so a new leader repeats none. */
export function startWarningWatch({ cluster, log, historyOf, now = Date.now }: WarningWatchOptions): Chore {
  const forecastAt = new Map<string, number>()

  async function readDueHistories(): Promise<Map<string, NodeLoad['disks']>> {
    const disks = new Map<string, NodeLoad['disks']>()
    for (const [node, { liveness }] of cluster.peers.liveness()) {
      if (liveness !== 'ready' || Math.abs(now() - (forecastAt.get(node) ?? 0)) < forecastEveryMs) continue
      forecastAt.set(node, now())
      try {
        disks.set(node, (await historyOf(node)).disks)
      } catch (err) {
        log.warn({ err, node }, "failed to read the history of a node's disks")
      }
    }
    return disks
  }

  async function work(): Promise<void> {
    const disks = await readDueHistories()
    // A new leader may not have applied the last warnings of the previous one.
    await cluster.barrier()
    const state = cluster.state()
    const liveness = cluster.peers.liveness()
    const warnings: Warning[] = [
      ...[...state.nodes.values()].flatMap((node) => [
        ...checkNode(state, node, liveness, now()),
        ...(disks.has(node.id)
          ? checkDisks(state, node, disks.get(node.id))
          : unchanged(state, 'disk_filling', node.id)),
      ]),
      ...checkBackups(state, now()),
      ...aboutCertificate(cluster).map((text) => ({ kind: 'certificate' as const, id: 'public', text })),
      ...checkJobs(state, liveness),
    ]
    const open = openWarnings(state)
    const isStored = (one: Warning) =>
      open.some((other) => isSameEpisode(one, other) && sameMessage(one.text, other.text))
    if (warnings.length !== open.length || !warnings.every(isStored))
      await cluster.propose({ type: 'cluster.warnings', warnings }, system)
  }

  return startChore(cluster, log, {
    work,
    everyMs: period(60_000),
    failure: 'failed to update the warnings',
    expectsRefusals: true,
  })
}
