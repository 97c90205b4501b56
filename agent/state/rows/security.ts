import type { ContainerPolicy, KerberosSettings } from '../../../contract/index.ts'
import type { Versioned } from './versioned.ts'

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
