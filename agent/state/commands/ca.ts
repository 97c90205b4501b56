import type { SealedPlace } from '../rows/security.ts'
import type { Rewrap } from '../../pki/crypto/envelope.ts'

/** A new wrapping for a sealed text. `from` is the digest of the text that it replaces. */
export type Rewrapped = SealedPlace & Rewrap & { readonly from: string }

/** Commands for the certificate authority (CA) and the cluster key. Fingerprints are SHA-256 in lower-case hex. */
export type AuthorityCommand =
  /** Replaces the CA `from` with `ca`, cross-signed by `link`. Both are trusted until all certificates are renewed. */
  | { type: 'authority.rotate'; from: string; ca: string; sealed_ca_key: string; link: string }
  /** Stops trusting the previous CA, even if some nodes still have certificates from it. */
  | { type: 'authority.finish' }
  /** Reports the fingerprints of a node's key and of its certificate's CA. */
  | { type: 'node.certificate'; node: string; key: string; ca: string }
  /** Switches to the cluster key with the ID `key`, which all voters have. `from` is the ID of the previous key. */
  | { type: 'clusterKey.rotate'; key: string; from?: string; texts: readonly Rewrapped[] }
