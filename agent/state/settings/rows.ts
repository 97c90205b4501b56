import type { ContainerPolicy, KerberosSettings } from '../../../contract/index.ts'
import type { Versioned } from '../core/versioned.ts'
import type {
  Delivery,
  NotificationEvent,
  NotificationSettings,
} from '../../../contract/kinds/notification.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { Warning } from '../nodes/rows.ts'

/** The container policy. The only row's key is `self`. */
export interface PolicyRow extends Versioned, ContainerPolicy {}

/** The Kerberos realms for which tasks can get tickets. The only row's key is `self`. */
export interface KerberosRow extends Versioned, KerberosSettings {}

/** The newest record of the audit log. The only row's key is `self`. */
export interface AuditHeadRow extends Versioned {
  readonly seq: number
  readonly sha256: string
}

/** The row that holds a sealed text. */
export interface SealedPlace {
  readonly table:
    | 'cluster'
    | 'backups'
    | 'registries'
    | 'identityProviders'
    | 'resources'
    | 'notificationSettings'
    | 'publicAccess'
  readonly id: string
}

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

export interface PublicAccessFields {
  /** Origins, as browsers send them. */
  readonly urls: string[]
  readonly certificate: { readonly pem: string; readonly names: string[]; readonly expires_at: string } | null
  /** The certificate's private key. */
  readonly sealed: string | null
}

/** The only row of its table, with the key `theCluster`. */
export type PublicAccessRow = PublicAccessFields & Versioned
