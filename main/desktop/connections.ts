import type { Client } from '../../contract/api/client.ts'
import type { Version } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { memberOrigins, originOf } from '../../client/address.ts'
import { discoverCa, fetchCa, fetchRotatedCa, readCa } from '../../client/trust.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import { clientOf, withClient } from './client.ts'
import type { CurrentCluster } from './current-cluster.ts'
import type { Profile, ProfileStore } from './profiles.ts'

/** Returns the bridge handlers that inspect, add, switch and remove connections. */
export function createConnections(
  store: ProfileStore,
  cluster: CurrentCluster,
  local: { startIfSelected(): Promise<boolean> },
): HandlersOf<'connections'> {
  const listed = () => ({ connections: store.all.map((p) => toConnection(p, store.current)) })
  return {
    'connections.list': () => Promise.resolve(listed()),
    'connections.inspect': async ({ address }) => {
      const origin = originOf(withoutPage(address))
      const { pem, sha256: fingerprint, public_origin } = await discoverCa(origin)
      const isPublic = public_origin !== undefined
      const { cluster, version } = await readVersion(routeTo(origin, pem, isPublic))
      return { address: origin, cluster: cluster.name, version, fingerprint, isPublic }
    },
    'connections.add': async ({ address, fingerprint, isPublic = false }) => {
      const origin = originOf(address)
      const ca = await fetchCa(origin, isPublic)
      if (ca.sha256 !== fingerprint) throw otherFingerprint()
      const route = routeTo(origin, ca.pem, isPublic)
      const version = await readVersion(route)
      if (version.ca_sha256 !== fingerprint) throw otherFingerprint()
      const { id, name } = version.cluster
      // Any server can claim a saved cluster's ID, and must not get its token.
      cluster.forget(id)
      await store.put({ id, name, ...route, fingerprint }, true)
      cluster.select(store.current)
      return listed()
    },
    'connections.use': async ({ id }) => {
      if (!(await store.use(id))) throw new ProblemError('not_found', 'Connection not found.')
      if (cluster.profile?.id !== id) cluster.select(store.current)
      return { starts: await local.startIfSelected() }
    },
    'connections.remove': async ({ id }) => {
      const wasCurrent = store.current?.id === id
      await store.remove(id)
      cluster.forget(id)
      if (wasCurrent) cluster.select(undefined)
      return listed()
    },
  }
}

/** Removes the path, query and fragment of a pasted URL. */
const withoutPage = (address: string): string => /^(\w+:\/\/)?[^/?#]*/.exec(address.trim())?.[0] ?? address

type Route = Pick<Profile, 'addresses' | 'ca' | 'publicOrigin'>

const routeTo = (origin: string, ca: string, isPublic: boolean): Route => ({
  addresses: [origin],
  ca,
  ...(isPublic && { publicOrigin: origin }),
})

const toConnection = ({ id, name, addresses, fingerprint }: Profile, current: Profile | undefined) => ({
  id,
  name,
  addresses,
  ...(fingerprint ? { fingerprint } : {}),
  current: current?.id === id,
})

const otherFingerprint = () =>
  new ProblemError(
    'bad_credentials',
    "The agent's CA certificate does not match the confirmed fingerprint.",
    {
      hint: 'This could be a man-in-the-middle attack. Check the fingerprint with your admin.',
    },
  )

const readVersion = (route: Route): Promise<Version> =>
  withClient({ ...route, patienceMs: 0 }, (client) => client.call('version.get', {}))

/** Saves the addresses of all agents after a login, so that the next start can find one that is running. */
export async function learnMembers(store: ProfileStore, cluster: CurrentCluster): Promise<void> {
  const { transport, profile, token } = cluster
  if (!transport || !profile) return
  const client = clientOf(transport, token)
  transport.learn(await memberOrigins(client))
  const rotated = await rotatedCa(client, profile)
  // The user may have switched clusters meanwhile.
  await store.put({ ...profile, ...rotated, addresses: [...transport.addresses] }, false)
}

/** Follows a CA rotation. The new CA replaces the saved one from the next start on. */
async function rotatedCa(
  client: Client,
  { ca, name }: Profile,
): Promise<Pick<Profile, 'ca' | 'fingerprint'>> {
  if (ca === undefined) return {}
  const { ca_sha256 } = await client.call('version.get', {})
  const rotated = await fetchRotatedCa(client, readCa(ca, name), ca_sha256)
  return rotated ? { ca: rotated.pem, fingerprint: rotated.sha256 } : {}
}
