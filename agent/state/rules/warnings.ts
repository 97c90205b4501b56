import type { CommandOf } from '../commands.ts'
import type { Warning } from '../rows/cluster.ts'
import { type State, theCluster } from '../state.ts'
import type { Transaction } from '../transaction.ts'
import { clusterNotifications, enqueue, statusOf } from './notify.ts'
import { workloadEvent } from './status.ts'

export const openWarnings = ({ cluster }: State): readonly Warning[] =>
  cluster.get(theCluster)?.warnings ?? []

export const isSameEpisode = (a: Warning, b: Warning): boolean =>
  a.kind === b.kind && a.id === b.id && a.path === b.path

/** Replaces the open warnings, and announces the new ones in the same log entry. */
export function setWarnings(tx: Transaction, { warnings }: CommandOf<'cluster.warnings'>): void {
  const before = openWarnings(tx.state)
  tx.put('cluster', theCluster, { ...tx.getOrThrow('cluster', theCluster, 'cluster'), warnings })
  for (const [at, warning] of warnings.entries())
    if (!before.some((one) => isSameEpisode(one, warning))) announce(tx, warning, `cluster-${tx.index}-${at}`)
}

function announce(tx: Transaction, { kind, id, text }: Warning, notice: string): void {
  if (kind === 'stalled') workloadEvent(tx, { kind: 'experiment', id }, 'stalled', text)
  if (kind === 'disk_filling') tx.event('node.disk_filling', { kind: 'node', id }, text)
  for (const row of clusterNotifications(tx.state))
    // An admin may have just been told as the owner of the job.
    if (statusOf(row).queue.at(-1)?.id !== `${id}-${kind}-${tx.index}`)
      enqueue(tx, row, { id: notice, at: tx.at, event: 'cluster', text })
}
