import type { Actor, KerberosSettings } from '../../../contract/index.ts'
import { kerberosOf } from '../../state/users/kerberos.ts'
import { authorize } from '../access/authorize.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'

export function createKerberos({ cluster }: ServiceDeps) {
  return {
    async get(actor: Actor, { consistency }: ReadQuery): Promise<KerberosSettings> {
      authorize(actor, 'kerberos:read')
      await awaitConsistency(cluster, consistency)
      return kerberosOf(cluster.state())
    },
    /** Replaces the settings. Omitted realms no longer issue tickets to tasks. */
    async set(actor: Actor, settings: KerberosSettings): Promise<KerberosSettings> {
      authorize(actor, 'kerberos:admin')
      await cluster.propose({ type: 'kerberos.set', settings }, actor)
      return settings
    },
  }
}
