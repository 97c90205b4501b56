import type { notificationRoutes } from '../../contract/api/routes/notifications.ts'
import type { Services } from '../api/index.ts'
import type { Handlers } from './call.ts'

export const notificationHandlers = ({
  notifications,
}: Services): Pick<Handlers, keyof typeof notificationRoutes> => ({
  'notifications.test': ({ actor, params }) => notifications.test(actor, params.notification),
  'notificationSettings.get': ({ actor, query }) => notifications.settings(actor, query.consistency),
  'notificationSettings.set': ({ actor, body }) => notifications.setSettings(actor, body),
})
