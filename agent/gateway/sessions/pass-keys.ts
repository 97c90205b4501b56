import { hkdfSync } from 'node:crypto'
import type { ServiceDeps } from '../../api/context.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { within } from '../../node/host/deadline.ts'
import { open, seal } from '../../pki/crypto/seal.ts'

type Keys = Pick<ServiceDeps, 'seal' | 'open'>

/**
 * Encrypts tickets and cookies twice. The copy under the cluster key works on every node, but needs a voter. The copy
 * under a key that is derived from this node's private key works here during an outage, also after a restart.
 */
export function passKeys(cluster: Pick<Cluster, 'status'>, shared: Keys, privateKey: () => string): Keys {
  const ownKey = () => new Uint8Array(hkdfSync('sha256', privateKey(), '', 'session passes', 32))
  return {
    async seal(text, context) {
      const patienceMs = cluster.status().leader === null ? 200 : 3000
      const forAll = await within(patienceMs, shared.seal(text, context), 'a voter').catch(() => '')
      return `${forAll}~${seal(ownKey(), text, context)}`
    },
    async open(sealed, context) {
      const [forAll = '', own = ''] = sealed.split('~')
      try {
        return open(ownKey(), own, context)
      } catch {
        return shared.open(forAll, context)
      }
    },
  }
}
