import type { ContainerPolicy, KerberosSettings, Secret, Sharing } from '../../../contract/index.ts'
import type { Versioned } from './versioned.ts'

/** What containers may have of their host. The only row's key is `self`. */
export interface PolicyRow extends Versioned, ContainerPolicy {}

/** Kerberos realms of which tasks may have tickets. The only row's key is `self`. */
export interface KerberosRow extends Versioned, KerberosSettings {}

/** What tasks are given and nobody is told. The key is its id, `OWNER/NAME`. */
export interface SecretRow extends Versioned {
  readonly id: string
  readonly owner: string
  readonly name: string
  readonly team: string | null
  readonly kind: Secret['kind']
  /** Of a keytab: who it is for. Absent: not said, it is given as it is. */
  readonly principal?: string
  readonly description: string
  /** How often it was set; what is sealed is bound to it. */
  readonly version: number
  readonly bytes: number
  /** The value in base64, in an envelope. */
  readonly sealed: string
  readonly sharing: Sharing
  readonly created_at: string
  readonly updated_at: string
  readonly updated_by: string
}

/** The newest record of the audit log. The only row's key is `self`. */
export interface AuditHeadRow extends Versioned {
  readonly seq: number
  readonly sha256: string
}
