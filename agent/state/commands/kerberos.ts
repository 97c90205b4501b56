import type { KerberosSettings } from '../../../contract/index.ts'

/** Sets the Kerberos realms for which tasks can get tickets. */
export type KerberosCommand = { type: 'kerberos.set'; settings: KerberosSettings }
