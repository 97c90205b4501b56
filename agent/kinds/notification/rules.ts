import { notificationLimits } from '../../../contract/kinds/notification.ts'
import type { CommandOf } from '../../state/commands.ts'
import { resourceOf } from '../../state/core/references.ts'
import { checkKey } from '../../state/nodes/cluster-key.ts'
import { sendAlert, statusOf, update } from '../../state/settings/notify.ts'
import { theCluster } from '../../state/state.ts'
import type { Rules, Transaction } from '../../state/core/transaction.ts'
import type { NotificationCommand } from './commands.ts'

export const notificationRules: Rules<NotificationCommand> = {
  'notification.attempt': recordAttempt,
  'notification.alert': (tx, { owner, text }) =>
    sendAlert(tx, `alert-${tx.index}`, { owner, text, at: tx.at }),
  'notificationSettings.set': setSettings,
}

/** Records an attempt to deliver a notice, and removes the notice if it was delivered or has failed too often. */
function recordAttempt(tx: Transaction, { id, notice, error }: CommandOf<'notification.attempt'>): void {
  const row = resourceOf(tx.state, 'notification', id)
  if (!row) return
  const { queue, failures, dropped } = statusOf(row)
  const progress =
    error !== null && failures + 1 < notificationLimits.attempts
      ? { failures: failures + 1 }
      : { queue: queue.slice(1), failures: 0, dropped: dropped + (error === null ? 0 : 1) }
  update(tx, row, { last_delivery: { at: tx.at, error }, ...(queue[0]?.id === notice && progress) })
}

function setSettings(tx: Transaction, { settings, sealed }: CommandOf<'notificationSettings.set'>): void {
  checkKey(tx, sealed)
  tx.put('notificationSettings', theCluster, { settings, sealed })
  const { id } = tx.getOrThrow('cluster', theCluster, 'cluster')
  tx.record('cluster.notifications_set', { kind: 'cluster', id }, { who: tx.who })
}
