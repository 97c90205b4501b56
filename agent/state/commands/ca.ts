import type { SealedPlace } from '../rows/security.ts'
import type { Rewrap } from '../../pki/crypto/envelope.ts'

/** A new wrapping for a sealed text. `from` is the digest of the text that it replaces. */
export type Rewrapped = SealedPlace & Rewrap & { readonly from: string }

/** Commands for the certificate authority (CA) and the cluster key. Fingerprints are SHA-256 in lower-case hex. */
export type AuthorityCommand =
  /** `ca` takes the place of the authority `from`, which vouches for it by `link`; both count until all nodes have certificates of it. */
  | { type: 'authority.rotate'; from: string; ca: string; sealed_ca_key: string; link: string }
  /** The former authority counts no more, although some nodes have certificates of it. */
  | { type: 'authority.finish' }
  /** A node tells which certificate it has: the fingerprints of its key and of its authority. */
  | { type: 'node.certificate'; node: string; key: string; ca: string }
  /** Switches to the cluster key with the ID `key`, which all voters have. `from` is the ID of the previous key. */
  | { type: 'clusterKey.rotate'; key: string; from?: string; texts: readonly Rewrapped[] }
