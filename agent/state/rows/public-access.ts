import type { Versioned } from './versioned.ts'

export interface PublicAccessFields {
  /** Origins, as browsers send them. */
  readonly urls: string[]
  readonly certificate: { readonly pem: string; readonly names: string[]; readonly expires_at: string } | null
  /** The certificate's private key. */
  readonly sealed: string | null
}

/** The only row of its table, with the key `theCluster`. */
export type PublicAccessRow = PublicAccessFields & Versioned
