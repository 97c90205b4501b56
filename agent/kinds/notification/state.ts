import { ProblemError } from '../../../contract/index.ts'
import { notificationLimits } from '../../../contract/kinds/notification.ts'
import type { CommandOf } from '../../state/commands.ts'
import type { NotificationStatus } from '../../state/settings/rows.ts'
import { notificationsOf, statusOf } from '../../state/settings/notify.ts'
import type { KindTable } from '../../state/core/kind-table.ts'
import { type State, theCluster } from '../../state/state.ts'
import { sendOpenWarnings } from '../../state/nodes/warnings.ts'

export const notificationTable: KindTable<'notification'> = {
  deletion: 'credential',
  refs: () => [],
  // The limit is lower than that of other kinds, because each event writes all of a user's notifications.
  afterPut(tx, { id, owner }, data) {
    if (notificationsOf(tx.state, owner).length > notificationLimits.perUser)
      throw new ProblemError(
        'limit_exceeded',
        `A user can have at most ${notificationLimits.perUser} notifications.`,
        {
          hint: 'Delete some with `submarine account notification delete NAME`.',
        },
      )
    if ('send_open_warnings' in data) sendOpenWarnings(tx, id)
  },
  status: {
    initial: (): NotificationStatus => ({ queue: [], failures: 0, dropped: 0, last_delivery: null }),
    view(_, row) {
      const { queue, dropped, last_delivery } = statusOf(row)
      return { pending: queue.length, dropped, last_delivery }
    },
  },
}

export const settingsOf = (state: State): Omit<CommandOf<'notificationSettings.set'>, 'type'> =>
  state.notificationSettings.get(theCluster) ?? { settings: { webhook_hosts: [], smtp: null }, sealed: null }
