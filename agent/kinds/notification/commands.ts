import type { NotificationSettings } from '../../../contract/kinds/notification.ts'
import type { Message } from '../../../contract/messages/catalog.ts'

export type NotificationCommand =
  | { type: 'notification.attempt'; id: string; notice: string; error: string | null }
  /** Sends a script's message to all of a user's notifications. */
  | { type: 'notification.alert'; owner: string; text: Message }
  | { type: 'notificationSettings.set'; settings: NotificationSettings; sealed: string | null }
