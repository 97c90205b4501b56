import type {
  Delivery,
  NotificationEvent,
  NotificationSettings,
} from '../../../contract/kinds/notification.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { Warning } from './cluster.ts'
import type { Versioned } from './versioned.ts'

/** The only row of its table, with the key `theCluster`. */
export interface NotificationSettingsRow extends Versioned {
  readonly settings: NotificationSettings
  /** The SMTP password. */
  readonly sealed: string | null
}

/** One message of a notification. */
export interface Notice {
  readonly id: string
  readonly at: string
  readonly event: NotificationEvent | 'time_limit' | 'stalled' | 'test' | 'alert'
  readonly text: Message
  readonly experiment?: Readonly<Record<'id' | 'name' | 'owner' | 'state', string>>
  readonly warning?: Omit<Warning, 'text'>
}

export interface NotificationStatus {
  /** Oldest first. */
  readonly queue: readonly Notice[]
  /** Failed attempts to deliver the first notice. */
  readonly failures: number
  readonly dropped: number
  readonly last_delivery: Delivery | null
}

/** A script's message for all notifications of its owner. */
export interface Alert {
  readonly owner: string
  readonly text: Message
  /** When the script raised it. */
  readonly at: string
}
