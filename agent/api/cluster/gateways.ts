import type { Actor } from '../../../contract/index.ts'
import { authorize, authorizeOwn } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { findResource } from '../resources.ts'

/** Both methods use the local state, so they work without a leader. */
export const createGateways = ({ cluster }: ServiceDeps) => ({
  urls(actor: Actor): string[] {
    authorize(actor, 'self:read')
    const nodes = [...cluster.state().nodes.values()].sort((a, b) => a.member - b.member)
    return nodes.flatMap(({ address, gateway_port: port }) =>
      port ? `https://${address.replace(/\d{1,5}$/, String(port))}` : [],
    )
  },
  /** Returns the ID of an endpoint that the actor may call. Everyone who can see an endpoint may call it. */
  callable(actor: Actor, ref: string): string {
    authorizeOwn(actor, 'endpoint:call')
    return findResource(actor, cluster.state(), 'endpoint', ref).id
  },
})
