import pLimit from 'p-limit'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { type AskCluster, type CreatedCluster, type Installed, joinMode } from '../../../onboarding/index.ts'
import { readCa } from '../../../client/trust.ts'
import { withClient } from '../client.ts'
import type { CurrentCluster } from '../current-cluster.ts'
import type { ProfileStore } from '../profiles.ts'

/**
 * The cluster operations needed to add hosts. They address the host's target cluster, which may no longer be the selected
 * one.
 */
export interface Membership {
  /** Returns the selected cluster. */
  selected(): { readonly id: string; readonly name: string } | undefined
  /** Saves and selects a newly created cluster, and logs in as its first admin. */
  logIn(created: CreatedCluster): Promise<void>
  /** Returns the mode that joins a host to the cluster with this ID. */
  joinMode(cluster: string): ReturnType<typeof joinMode>
  readonly ask: AskCluster
  /** Saves a new node's address, so that the connection survives the loss of the first node. */
  saveAddress(node: Pick<Installed, 'cluster' | 'address'>): Promise<void>
}

export function membershipOf(store: ProfileStore, cluster: CurrentCluster): Membership {
  const ask = async <T>(id: string, question: (client: Client) => Promise<T>): Promise<T> => {
    const profile = store.all.find((one) => one.id === id)
    if (!profile)
      throw new ProblemError('not_found', 'The connection to this cluster has been removed from the app.', {
        hint: 'Add the connection again, then retry.',
      })
    return withClient({ ...profile, token: cluster.tokenOf(id) }, question)
  }
  // Hosts finish in parallel, and each save must see the previous one.
  const inTurn = pLimit(1)
  return {
    selected: () => cluster.profile,
    logIn: async ({ cluster: { id, name }, origin, ca, ssh, user, password }) => {
      const fingerprint = readCa(ca, origin).sha256
      await store.put({ id, name, addresses: [origin], ca, ssh, fingerprint }, true)
      cluster.select(store.current)
      const { token } = await ask(id, (client) => client.call('login.create', { body: { user, password } }))
      cluster.loggedIn(token, id)
    },
    ask,
    joinMode: (id) => joinMode(id, (job) => ask(id, job)),
    saveAddress: ({ cluster: { id }, address }) =>
      inTurn(async () => {
        const origin = `https://${address}`
        const profile = store.all.find((one) => one.id === id)
        if (!profile || profile.addresses.includes(origin)) return
        if (cluster.profile?.id === id) cluster.transport?.learn([origin])
        await store.put({ ...profile, addresses: [...profile.addresses, origin] }, false)
      }),
  }
}
