import { type Actor, type MonitorToken, ProblemError } from '../../../contract/index.ts'
import { newToken } from '../../pki/crypto/seal.ts'
import type { Family } from '../../monitoring/family.ts'
import { authorize } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'

const dayMs = 24 * 3600 * 1000

export function createMonitoring({ cluster, families, now = Date.now }: ServiceDeps) {
  return {
    /** Returns the current metrics of this agent. */
    metrics(actor: Actor): readonly Family[] {
      authorize(actor, 'monitoring:read')
      return families()
    },
    async createToken(actor: Actor, { days }: { days: number }): Promise<MonitorToken> {
      authorize(actor, 'cluster:admin')
      if (actor.kind !== 'user')
        throw new ProblemError('forbidden', 'Permission denied: only users can create monitoring tokens.')
      const { token, sha256 } = newToken()
      const expires_at = new Date(now() + days * dayMs).toISOString()
      await cluster.propose({ type: 'monitorToken.create', sha256, user: actor.name, expires_at }, actor)
      return { token, expires_at }
    },
    async revokeTokens(actor: Actor): Promise<void> {
      authorize(actor, 'cluster:admin')
      await cluster.propose({ type: 'monitorTokens.revoke' }, actor)
    },
  }
}
