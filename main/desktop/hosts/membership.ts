import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { CreatedCluster } from '../../../onboarding/index.ts'
import { clientOf } from '../client.ts'
import type { CurrentCluster } from '../current-cluster.ts'
import type { ProfileStore } from '../profiles.ts'
import { readCa } from '../trust.ts'
import { Upstream } from '../upstream.ts'

/**
 * The cluster operations needed to add hosts. They address the host's target cluster, which may no longer be the selected
 * one.
 */
export interface Membership {
  /** Returns the selected cluster. */
  selected(): { readonly id: string; readonly name: string } | undefined
  /** Saves and selects a newly created cluster, and logs in as its first admin. */
  logIn(created: CreatedCluster): Promise<void>
  /** Creates a single-use join token for this cluster. */
  token(cluster: string): Promise<string>
  ready(cluster: string, node: string): Promise<boolean>
}

/** A newly created cluster may be slow to respond. */
const timeoutMs = 60_000

export function membershipOf(store: ProfileStore, cluster: CurrentCluster): Membership {
  const ask = async <T>(id: string, question: (client: Client) => Promise<T>): Promise<T> => {
    const profile = store.all.find((one) => one.id === id)
    if (!profile)
      throw new ProblemError('not_found', 'The connection to this cluster has been removed from the app.', {
        hint: 'Add the connection again, then retry.',
      })
    const upstream = new Upstream(profile)
    try {
      return await question(clientOf(upstream, cluster.tokenOf(id)))
    } finally {
      await upstream.close()
    }
  }
  return {
    selected: () => cluster.profile,
    logIn: async ({ cluster: { id, name }, origin, ca, ssh, user, password }) => {
      const { fingerprint } = readCa(ca)
      await store.put({ id, name, addresses: [origin], ca, ssh, fingerprint }, true)
      await cluster.select(store.current)
      const signal = AbortSignal.timeout(timeoutMs)
      const { token } = await ask(id, (client) =>
        client.call('login.create', { body: { user, password }, signal }),
      )
      cluster.loggedIn(token, id)
    },
    token: (id) =>
      ask(id, (client) => client.call('joinTokens.create', { signal: AbortSignal.timeout(timeoutMs) })).then(
        ({ token }) => token,
      ),
    // The node can be missing for a moment, during an election or on an agent that lags.
    ready: (id, node) =>
      ask(id, (client) => client.call('nodes.get', { params: { node } }))
        .then(({ liveness }) => liveness === 'ready')
        .catch(() => false),
  }
}
