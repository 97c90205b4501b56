import type { SpecOf } from '../../../contract/kinds/index.ts'
import { type NotificationEvent, notificationLimits } from '../../../contract/kinds/notification.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { CommandOf } from '../commands.ts'
import { resourceKey, resourceOf, resourceRefs } from '../references.ts'
import type { NotificationStatus } from '../rows/notifications.ts'
import { type ResourceRow, type State, theCluster } from '../state.ts'
import type { Transaction } from '../transaction.ts'
import { checkKey } from './cluster-key.ts'

export type NotificationRow = ResourceRow<SpecOf<'notification'>>

export const statusOf = (row: ResourceRow) => row.status as NotificationStatus

export const notificationsOf = ({ resources }: State, owner: string) =>
  resourceRefs
    .find(resources, `owner:${owner}`)
    .filter(({ kind }) => kind === 'notification') as NotificationRow[]

export const settingsOf = (state: State): Omit<CommandOf<'notificationSettings.set'>, 'type'> =>
  state.notificationSettings.get(theCluster) ?? { settings: { webhook_hosts: [], smtp: null }, sealed: null }

const update = (tx: Transaction, row: ResourceRow, change: Partial<NotificationStatus>) =>
  tx.put('resources', resourceKey(row), { ...row, status: { ...statusOf(row), ...change } })

const events: Readonly<Partial<Record<string, NotificationEvent>>> = {
  succeeded: 'end',
  stopped: 'end',
  failed: 'failure',
  preempted: 'preemption',
  idle: 'idle',
}

/** Queues messages in the same log entry as the workload's event, so that a leader change cannot lose them. */
export function notify(tx: Transaction, id: string, what: string, text: Message): void {
  const event = events[what]
  const workload = tx.get('workloads', id)
  if (!event || workload?.kind !== 'experiment') return
  const hasEnded = event === 'end' || event === 'failure'
  if (hasEnded && workload.parent) return
  const { name, owner, state } = workload
  const notice = {
    id: `${id}-${event}-${tx.index}`,
    at: tx.at,
    event,
    text,
    experiment: { id, name, owner, state },
  }
  for (const row of notificationsOf(tx.state, owner)) {
    if (!row.spec.events.some((one) => one === event || (hasEnded && one === 'end'))) continue
    const { queue, dropped } = statusOf(row)
    update(
      tx,
      row,
      queue.length < notificationLimits.pending ? { queue: [...queue, notice] } : { dropped: dropped + 1 },
    )
  }
}

/** Records an attempt to deliver a notice, and removes the notice if it was delivered or has failed too often. */
export function recordAttempt(
  tx: Transaction,
  { id, notice, error }: CommandOf<'notification.attempt'>,
): void {
  const row = resourceOf(tx.state, 'notification', id)
  if (!row) return
  const { queue, failures, dropped } = statusOf(row)
  const progress =
    error !== null && failures + 1 < notificationLimits.attempts
      ? { failures: failures + 1 }
      : { queue: queue.slice(1), failures: 0, dropped: dropped + (error === null ? 0 : 1) }
  update(tx, row, { last_delivery: { at: tx.at, error }, ...(queue[0]?.id === notice && progress) })
}

export function setSettings(
  tx: Transaction,
  { settings, sealed }: CommandOf<'notificationSettings.set'>,
): void {
  checkKey(tx, sealed)
  tx.put('notificationSettings', theCluster, { settings, sealed })
  const { id } = tx.getOrThrow('cluster', theCluster, 'cluster')
  tx.record('cluster.notifications_set', { kind: 'cluster', id }, { who: tx.who })
}
