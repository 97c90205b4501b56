import type { ProviderSettings, UserRole, TeamRole } from '../../../contract/index.ts'
import type { Versioned } from './versioned.ts'

export interface UserRow extends Versioned {
  readonly name: string
  readonly role: UserRole
  /** PHC string; empty for whom an identity provider checks. */
  readonly password_hash: string
  readonly created_at: string
  readonly display_name?: string
  readonly email?: string
  /** Name of the identity provider that checks the password; absent: the password is checked here. */
  readonly source?: string
  readonly disabled?: boolean
  /** The password is a one-time one: nothing else is allowed before it is changed. */
  readonly must_change?: boolean
  /** User and group id of their containers; no two people have the same. */
  readonly uid?: number
  /** Supplementary GIDs of their containers. */
  readonly groups?: readonly number[]
  readonly last_login?: string
  /** By which `source` knows them, whatever they are called. */
  readonly external_id?: string
  /** ID of the environment for the user's experiments that name no image. It may no longer exist. */
  readonly default_environment?: string | null
  /** The name of the user's default compute cluster. */
  readonly default_compute?: string
}

export interface TeamRow extends Versioned {
  readonly name: string
  readonly description: string
  readonly members: Readonly<Record<string, TeamRole>>
  /** Groups of identity providers whose people become members when they sign in. */
  readonly groups: readonly string[]
  readonly created_at: string
  /** Members who came by a group, and go with it. */
  readonly synced?: readonly string[]
}

/**
 * The name of a deleted user or team. It is never reused, because jobs and files still belong to it. The key is
 * `user:NAME` or `team:NAME`.
 */
export interface FormerNameRow extends Versioned {
  /** Of a user: files of that id may be left. */
  readonly uid?: number
  readonly at: string
}

/** A login token or API token. Only its SHA-256 is stored, as the key. */
export interface TokenRow extends Versioned {
  /** What people call it by; absent on tokens of before: the first 12 digits of its digest. */
  readonly id?: string
  /** Absent: a sign-in. */
  readonly kind?: 'api'
  readonly name?: string
  /** Absent: all that the person may. */
  readonly scopes?: readonly string[]
  readonly address?: string
  /** To about an hour. */
  readonly last_used_at?: string
  readonly user: string
  readonly created_at: string
  readonly expires_at: string
  /** It reads the agents' metrics and nothing else; absent: it is the user. */
  readonly only?: 'monitoring'
}

/** An LDAP directory or OpenID Connect provider through which users log in. The key is its name. */
export interface IdentityProviderRow extends Versioned {
  readonly name: string
  readonly settings: ProviderSettings
  /** Its secret, sealed by the cluster key. */
  readonly sealed: string | null
  readonly added_at: string
  readonly added_by: string
}
