import { X509Certificate } from 'node:crypto'
import type { Client } from '../../contract/api/client.ts'
import type { Version } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import { originOf } from './address.ts'
import { clientOf } from './client.ts'
import type { CurrentCluster } from './current-cluster.ts'
import type { Profile, ProfileStore } from './profiles.ts'
import { fetchUnverifiedAuthority, readAuthority } from './trust.ts'
import { Upstream } from './upstream.ts'
import { allowsLink } from './window-policy.ts'

/** The operating system functions that the bridge needs. */
export interface LinkOpener {
  /** Shows the whole address and asks whether to open it. */
  confirmLink(url: string): Promise<boolean>
  openLink(url: string): Promise<void>
}

/** Switches to another saved cluster. `starts` is true if it is the local cluster and is still starting. */
export type SwitchCluster = (id: string) => Promise<{ starts: boolean }>

export const createSwitcher =
  (
    store: ProfileStore,
    cluster: CurrentCluster,
    local: { startIfSelected(): Promise<boolean> },
  ): SwitchCluster =>
  async (id) => {
    if (!(await store.use(id))) throw new ProblemError('not_found', 'Connection not found.')
    if (cluster.profile?.id !== id) await cluster.select(store.current)
    return { starts: await local.startIfSelected() }
  }

/** Returns the bridge handlers that inspect, add, switch and remove connections, and that open links. */
export function createConnections(
  store: ProfileStore,
  cluster: CurrentCluster,
  links: LinkOpener,
  switchCluster: SwitchCluster,
): HandlersOf<'connections' | 'links'> {
  const listed = () => ({ connections: store.all.map((p) => shown(p, store.current)) })
  return {
    'connections.list': () => Promise.resolve(listed()),
    'connections.inspect': async ({ address }) => {
      const origin = originOf(address)
      const { pem, fingerprint } = await fetchUnverifiedAuthority(origin)
      const version = await readVersion({ addresses: [origin], ca: pem })
      return { address: origin, cluster: version.cluster.name, version: version.version, fingerprint }
    },
    'connections.add': async ({ address, fingerprint }) => {
      const origin = originOf(address)
      const authority = await fetchUnverifiedAuthority(origin)
      if (authority.fingerprint !== fingerprint) throw otherFingerprint()
      const version = await readVersion({ addresses: [origin], ca: authority.pem })
      if (version.ca_sha256 !== fingerprint) throw otherFingerprint()
      const { id, name } = version.cluster
      await store.put({ id, name, addresses: [origin], ca: authority.pem, fingerprint }, true)
      await cluster.select(store.current)
      return listed()
    },
    'connections.use': ({ id }) => switchCluster(id),
    'connections.remove': async ({ id }) => {
      const wasCurrent = store.current?.id === id
      await store.remove(id)
      cluster.forget(id)
      if (wasCurrent) await cluster.select(undefined)
      return listed()
    },
    'links.open': async ({ url }) => {
      if (!allowsLink(url, [...(cluster.upstream?.addresses ?? []), ...cluster.loginPages]))
        throw new ProblemError('forbidden', 'Only links to hosts of this cluster can be opened.', {
          hint: '',
        })
      const opened = await links.confirmLink(url)
      if (opened) await links.openLink(url)
      return { opened }
    },
  }
}

const shown = ({ id, name, addresses, fingerprint }: Profile, current: Profile | undefined) => ({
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

async function readVersion(profile: Pick<Profile, 'addresses' | 'ca'>): Promise<Version> {
  const upstream = new Upstream(profile, { retryForMs: 0 })
  try {
    return await clientOf(upstream).call('version.get', {})
  } finally {
    await upstream.close()
  }
}

/** Saves the addresses of all agents after a login, so that the next start can find one that is running. */
export async function learnMembers(store: ProfileStore, cluster: CurrentCluster): Promise<void> {
  const { upstream, profile, token } = cluster
  if (!upstream || !profile) return
  const client = clientOf(upstream, token)
  const { members } = await client.call('cluster.get', { query: { consistency: 'local' } })
  upstream.learn(members.map((m) => originOf(`https://${m.address}`)))
  const authority = await presentAuthority(client, profile)
  // The user may have switched clusters meanwhile.
  await store.put({ ...profile, ...authority, addresses: [...upstream.addresses] }, false)
}

/**
 * Follows a CA rotation. The new CA is fetched over a connection that the saved CA still verifies, and replaces it from the
 * next start on.
 */
async function presentAuthority(
  client: Client,
  { ca, fingerprint }: Profile,
): Promise<Pick<Profile, 'ca' | 'fingerprint'>> {
  if (ca === undefined) return {}
  const { ca_sha256 } = await client.call('version.get', {})
  if (ca_sha256 === fingerprint) return {}
  const told = readAuthority(await (await client.raw('ca.get', {})).text())
  const isNewer = new X509Certificate(told.pem).validFromDate > new X509Certificate(ca).validFromDate
  return told.fingerprint === ca_sha256 && isNewer ? { ca: told.pem, fingerprint: told.fingerprint } : {}
}
