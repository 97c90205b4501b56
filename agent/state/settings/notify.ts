import type { SpecOf } from '../../../contract/kinds/index.ts'
import { notificationLimits } from '../../../contract/kinds/notification.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { resourceKey, resourceRefs } from '../core/references.ts'
import type { Alert, Notice, NotificationStatus } from './rows.ts'
import type { ResourceRow, State } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'

export type NotificationRow = ResourceRow<SpecOf<'notification'>>

/** Why no email can be sent. */
export const emailErrors = {
  server:
    'The cluster has no SMTP server. An admin can set one with `submarine account notification settings`.',
  address: "The owner's account has no email address. An admin can add one with `submarine user edit`.",
}

export const statusOf = (row: ResourceRow) => row.status as NotificationStatus

export const notificationsOf = ({ resources }: State, owner: string) =>
  resourceRefs
    .find(resources, `owner:${owner}`)
    .filter(({ kind }) => kind === 'notification') as NotificationRow[]

/** Returns the notifications that get the cluster's warnings. Their owners must still be admins. */
export const clusterNotifications = (state: State): NotificationRow[] =>
  [...state.users.values()]
    .filter(({ role, disabled }) => role === 'admin' && !disabled)
    .flatMap(({ name }) => notificationsOf(state, name))
    .filter(({ spec }) => spec.events.includes('cluster'))

export const update = (tx: Transaction, row: ResourceRow, change: Partial<NotificationStatus>) =>
  tx.put('resources', resourceKey(row), { ...row, status: { ...statusOf(row), ...change } })

const events: Readonly<Partial<Record<string, Notice['event']>>> = {
  succeeded: 'end',
  stopped: 'end',
  failed: 'failure',
  preempted: 'preemption',
  idle: 'idle',
  time_limit: 'time_limit',
  stalled: 'stalled',
}

/** The subscriptions that include an event, if not only its own. */
const includedIn: Readonly<Partial<Record<Notice['event'], readonly string[]>>> = {
  failure: ['end', 'failure'],
  time_limit: ['end', 'failure'],
  stalled: ['end', 'failure', 'idle'],
}

/** Queues messages in the same log entry as the workload's event, so that a leader change cannot lose them. */
export function notify(tx: Transaction, id: string, what: string, text: Message): void {
  const event = events[what]
  const workload = tx.get('workloads', id)
  if (!event || workload?.kind !== 'experiment') return
  const hasEnded = event === 'end' || event === 'failure'
  if (hasEnded && workload.parent) return
  // A sweep would send one warning for each trial.
  if (event === 'time_limit' && workload.child?.parameters) return
  const wanted = includedIn[event] ?? [event]
  const { name, owner, state } = workload
  const notice = {
    id: `${id}-${event}-${tx.index}`,
    at: tx.at,
    event,
    text,
    experiment: { id, name, owner, state },
  }
  for (const row of notificationsOf(tx.state, owner))
    if (row.spec.events.some((one) => wanted.includes(one))) enqueue(tx, row, notice)
}

/** Queues an alert. The receivers use `id` to recognize a repeated delivery. */
export function sendAlert(tx: Transaction, id: string, { owner, at, text }: Alert): void {
  for (const row of notificationsOf(tx.state, owner)) enqueue(tx, row, { id, at, event: 'alert', text })
}

export function enqueue(tx: Transaction, row: ResourceRow, notice: Notice): void {
  const { queue, dropped } = statusOf(row)
  update(
    tx,
    row,
    queue.length < notificationLimits.pending ? { queue: [...queue, notice] } : { dropped: dropped + 1 },
  )
}
