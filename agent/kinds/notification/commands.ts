import type { NotificationSettings } from '../../../contract/kinds/notification.ts'

export type NotificationCommand =
  | { type: 'notification.attempt'; id: string; notice: string; error: string | null }
  | { type: 'notificationSettings.set'; settings: NotificationSettings; sealed: string | null }
