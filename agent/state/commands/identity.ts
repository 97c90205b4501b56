import type { ProviderSettings } from '../../../contract/index.ts'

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
