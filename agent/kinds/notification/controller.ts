import { retryDelay } from '../../../contract/api/retry-delay.ts'
import type { Controller } from '../../controllers/controller.ts'
import { forKind } from '../../controllers/for-kind.ts'
import { resourceOf } from '../../state/core/references.ts'
import { statusOf } from '../../state/settings/notify.ts'
import type { NotificationService } from './service.ts'

/** Delivers queued notices in order. A notice is sent again if the leader fails before it has recorded the delivery. */
export const notificationController = (notifications: NotificationService): Controller => ({
  ...forKind('notification'),
  reconcile(state, id, now) {
    const row = resourceOf(state, 'notification', id)
    const notice = row && statusOf(row).queue[0]
    if (!notice) return {}
    const { last_delivery, failures } = statusOf(row)
    // Without failures this is one message per second, which is Slack's rate limit.
    const waitMs = retryDelay(failures, { first: 1000, factor: 4 })
    const runAt = last_delivery ? Date.parse(last_delivery.at) + waitMs : now
    if (now < runAt) return { runAt }
    return { effect: async () => void (await notifications.deliver({ kind: 'system' }, row, notice)) }
  },
})
