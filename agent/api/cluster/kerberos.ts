import type { Actor, KerberosSettings } from '../../../contract/index.ts'
import { kerberosOf } from '../../state/rules/kerberos.ts'
import { authorize } from '../access/authorize.ts'
import { type Consistency, type ServiceDeps, awaitConsistency } from '../context.ts'

export interface KerberosService {
  get(actor: Actor, query: { consistency: Consistency }): Promise<KerberosSettings>
  /** Replaces the settings. Omitted realms no longer issue tickets to tasks. */
  set(actor: Actor, settings: KerberosSettings): Promise<KerberosSettings>
}

export function createKerberos({ cluster }: ServiceDeps): KerberosService {
  return {
    async get(actor, { consistency }) {
      authorize(actor, 'kerberos:read')
      await awaitConsistency(cluster, consistency)
      return kerberosOf(cluster.state())
    },
    async set(actor, settings) {
      authorize(actor, 'kerberos:admin')
      await cluster.propose({ type: 'kerberos.set', settings }, actor)
      return settings
    },
  }
}
