import type { Handlers } from '../../api/handlers.ts'
import type { NotificationService } from './service.ts'

export const notificationHandlers = (notifications: NotificationService) =>
  ({
    'notifications.test': ({ actor, params }) => notifications.test(actor, params.notification),
    'notificationSettings.get': ({ actor, query }) => notifications.settings(actor, query.consistency),
    'notificationSettings.set': ({ actor, body }) => notifications.setSettings(actor, body),
  }) satisfies Partial<Handlers>
