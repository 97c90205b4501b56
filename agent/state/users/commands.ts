import type {
  KerberosSettings,
  ProviderSettings,
  Sharing,
  TeamRole,
  UserRole,
} from '../../../contract/index.ts'

/** Commands for users, teams, tokens and sharing. */
export type UserCommand =
  | {
      type: 'user.create'
      name: string
      role: UserRole
      /** Empty if an identity provider checks the password. */
      password_hash: string
      must_change?: boolean
      /** The identity provider. Absent for a local user. */
      source?: string
      /** The default is the next free UID. */
      uid?: number
      groups?: readonly number[]
      display_name?: string
      email?: string
    }
  | { type: 'user.edit'; name: string; change: UserChange; if_version?: number }
  /** Revokes the user's logins, except the one with the digest `keep`. */
  | { type: 'user.password'; name: string; password_hash: string; must_change: boolean; keep?: string }
  | { type: 'user.delete'; name: string }
  /** Creates or updates a team. Omitted fields are unchanged. */
  | { type: 'team.put'; name: string; change: TeamChange; if_version?: number }
  /** `force` stops the team's work. */
  | { type: 'team.delete'; name: string; force?: true }
  /** A `role` of null removes the member. */
  | { type: 'team.member'; team: string; user: string; role: TeamRole | null }
  | {
      type: 'token.create'
      sha256: string
      user: string
      expires_at: string
      /** Absent for a login token. */
      kind?: 'api'
      id?: string
      name?: string
      scopes?: readonly string[]
      address?: string
    }
  | { type: 'token.delete'; sha256: string; logout?: true }
  /** Revokes a token and the tokens that it created, and stops the work that they started. */
  | { type: 'token.stop_work'; id: string; sha256: string | null }
  /** When tokens were last used, as one agent saw it. */
  | { type: 'tokens.used'; used: readonly { readonly sha256: string; readonly at: string }[] }
  /** `if_version` is the version that the workload is shown with. */
  | { type: 'workload.share'; id: string; sharing: Sharing; if_version?: number }

export interface UserChange {
  readonly role?: UserRole
  readonly disabled?: boolean
  readonly uid?: number
  readonly groups?: readonly number[]
  readonly display_name?: string
  readonly email?: string
}

export interface TeamChange {
  readonly gid?: number
  readonly description?: string
  readonly groups?: readonly string[]
}

/** Commands for identity providers and the users who log in through them. */
export type IdentityCommand =
  | {
      type: 'identityProvider.put'
      name: string
      settings: ProviderSettings
      /** The encrypted secret. null removes it, and an absent field leaves it unchanged. */
      sealed?: string | null
      if_version?: number
    }
  | { type: 'identityProvider.delete'; name: string }
  /** Updates a user from what the provider reported at login. */
  | {
      type: 'user.sync'
      provider: string
      /** The user's ID at the provider. */
      external_id: string
      name: string
      display_name?: string
      email?: string
      groups: readonly string[]
    }

/** Sets the Kerberos realms for which tasks can get tickets. */
export type KerberosCommand = { type: 'kerberos.set'; settings: KerberosSettings }

/** Commands for tokens that can only read the agents' metrics. */
export type MonitoringCommand =
  | { type: 'monitorToken.create'; sha256: string; user: string; expires_at: string }
  /** Revokes all monitoring tokens. */
  | { type: 'monitorTokens.revoke' }
