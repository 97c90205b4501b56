import type { CommandOf } from '../commands.ts'
import type { Warning } from './rows.ts'
import { type State, theCluster } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { clusterNotifications, enqueue, statusOf } from '../settings/notify.ts'
import { workloadEvent } from '../workloads/status.ts'

/** Admins are not notified of a user's further stalled jobs. A sweep would fill their queues, which then drop messages. */
const maxStalledPerOwner = 3

export const openWarnings = ({ cluster }: State): readonly Warning[] =>
  cluster.get(theCluster)?.warnings ?? []

export const isSameEpisode = (a: Warning, b: Warning): boolean =>
  a.kind === b.kind && a.id === b.id && a.path === b.path

/** Replaces the open warnings, and announces the new ones in the same log entry. */
export function setWarnings(tx: Transaction, { warnings }: CommandOf<'cluster.warnings'>): void {
  const before = openWarnings(tx.state)
  tx.put('cluster', theCluster, { ...tx.getOrThrow('cluster', theCluster, 'cluster'), warnings })
  const isOld = (warning: Warning) => before.some((one) => isSameEpisode(one, warning))
  const ownerOf = (warning: Warning) => stalledOwner(tx, warning)
  const owners = warnings.filter(isOld).map(ownerOf)
  for (const [at, warning] of warnings.entries()) {
    if (isOld(warning)) continue
    const { kind, id, text } = warning
    if (kind === 'stalled') workloadEvent(tx, { kind: 'experiment', id }, 'stalled', text)
    if (kind === 'disk_filling') tx.event('node.disk_filling', { kind: 'node', id }, text)
    const owner = ownerOf(warning)
    if (owner && owners.filter((one) => one === owner).length >= maxStalledPerOwner) continue
    owners.push(owner)
    notifyAdmins(tx, warning, `cluster-${tx.index}-${at}`)
  }
}

/** Queues the open warnings for a notification that has just subscribed to them. */
export function sendOpenWarnings(tx: Transaction, notification: string): void {
  const groups = Map.groupBy(openWarnings(tx.state), (warning) => stalledOwner(tx, warning) || warning)
  const warnings = [...groups.values()].flatMap((group) => group.slice(0, maxStalledPerOwner))
  for (const [at, { text, ...warning }] of warnings.entries()) {
    const row = clusterNotifications(tx.state).find(({ id }) => id === notification)
    if (row) enqueue(tx, row, { id: `cluster-${tx.index}-${at}`, at: tx.at, event: 'cluster', text, warning })
  }
}

const stalledOwner = (tx: Transaction, { kind, id }: Warning) =>
  kind === 'stalled' && tx.get('workloads', id)?.owner

function notifyAdmins(tx: Transaction, { text, ...warning }: Warning, notice: string): void {
  for (const row of clusterNotifications(tx.state))
    // An admin may have just been told as the owner of the job.
    if (statusOf(row).queue.at(-1)?.id !== `${warning.id}-${warning.kind}-${tx.index}`)
      enqueue(tx, row, { id: notice, at: tx.at, event: 'cluster', text, warning })
}
