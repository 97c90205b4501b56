import { z } from 'zod'
import { Delivery, NotificationSettings, NotificationSettingsInput } from '../../kinds/notification.ts'
import { consistency, type Route } from '../route.ts'

/** The routes that notifications have besides the routes of every kind. */
export const notificationRoutes = {
  'notifications.test': {
    method: 'POST',
    path: '/notifications/{notification}/test',
    summary: 'Send a test message, and return the result',
    access: 'notification:edit',
    status: 200,
    reply: Delivery,
    problems: ['not_found', 'limit_exceeded', 'outcome_unknown'],
  },
  'notificationSettings.get': {
    method: 'GET',
    path: '/notification-settings',
    summary: 'Get the SMTP server and the hosts that webhooks may reach',
    access: 'cluster:admin',
    query: z.object(consistency),
    status: 200,
    reply: NotificationSettings,
    problems: [],
  },
  'notificationSettings.set': {
    method: 'PUT',
    path: '/notification-settings',
    summary: 'Set the SMTP server and the hosts that webhooks may reach',
    access: 'cluster:admin',
    body: NotificationSettingsInput,
    status: 200,
    reply: NotificationSettings,
    problems: ['conflict', 'outcome_unknown'],
  },
} as const satisfies Record<string, Route>
