import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Founded } from '../../../onboarding/index.ts'
import { clientOf } from '../client.ts'
import type { CurrentCluster } from '../current-cluster.ts'
import type { ProfileStore } from '../profiles.ts'
import { readAuthority } from '../trust.ts'
import { Upstream } from '../upstream.ts'

/** What hosts need of the clusters that they join: each of its own, whichever the app shows by now. */
export interface Membership {
  /** The cluster that the app shows. */
  shown(): { readonly id: string; readonly name: string } | undefined
  /** Turns the app to a cluster that was made just now, signed in as its first admin. */
  signIn(founded: Founded): Promise<void>
  /** A fresh one-use join token of this cluster. */
  token(cluster: string): Promise<string>
  ready(cluster: string, node: string): Promise<boolean>
}

/** A cluster of a minute's age may be busy with itself. */
const patienceMs = 60_000

export function membershipOf(store: ProfileStore, cluster: CurrentCluster): Membership {
  const ask = async <T>(id: string, question: (client: Client) => Promise<T>): Promise<T> => {
    const profile = store.all.find((one) => one.id === id)
    if (!profile)
      throw new ProblemError('not_found', 'this app does not know the cluster any more', {
        hint: 'Connect to it again, then try again.',
      })
    const upstream = new Upstream(profile)
    try {
      return await question(clientOf(upstream, cluster.tokenOf(id)))
    } finally {
      await upstream.close()
    }
  }
  return {
    shown: () => cluster.profile,
    signIn: async ({ cluster: { id, name }, origin, ca, user, password }) => {
      const { fingerprint } = readAuthority(ca)
      await store.put({ id, name, addresses: [origin], ca, fingerprint }, true)
      await cluster.show(store.current)
      const signal = AbortSignal.timeout(patienceMs)
      const { token } = await ask(id, (client) =>
        client.call('login.create', { body: { user, password }, signal }),
      )
      cluster.signedIn(token, id)
    },
    token: (id) =>
      ask(id, (client) => client.call('joinTokens.create', { signal: AbortSignal.timeout(patienceMs) })).then(
        ({ token }) => token,
      ),
    // A cluster that has no leader for a moment, or another agent's older copy, does not know it yet.
    ready: (id, node) =>
      ask(id, (client) => client.call('nodes.get', { params: { node } }))
        .then(({ liveness }) => liveness === 'ready')
        .catch(() => false),
  }
}
