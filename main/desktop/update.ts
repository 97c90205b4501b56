import { ProblemError } from '../../contract/api/problem.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import { clientOf } from './client.ts'
import type { CurrentCluster } from './current-cluster.ts'
import type { DesktopNotification } from './notifications.ts'
import { fetchOffer, findOffer, type Installed, type Offer } from './installer.ts'

/** Long enough for a slow connection. */
const downloadTimeoutMs = 60 * 60_000

/**
 * Returns a function that checks for an update and notifies once per version. It notifies even when the window has focus,
 * because only the connection page shows updates.
 */
export function createUpdateCheck(
  handlers: HandlersOf<'update'>,
  notify: (notification: DesktopNotification) => void,
): () => Promise<void> {
  const announced = new Set<string>()
  return async () => {
    const { offered } = await handlers['update.check']({})
    if (!offered || announced.has(offered.version)) return
    announced.add(offered.version)
    const title = `Version ${offered.version} is available`
    notify({ title, body: 'The cluster has been upgraded. Click to update this app.', page: '/connect' })
  }
}

/** Returns the bridge handlers that check for an update and download it. */
export function updateHandlers(
  cluster: CurrentCluster,
  installed: Installed,
  downloads: string,
): HandlersOf<'update'> {
  let offer: Offer | undefined
  const client = () => {
    const { upstream, token } = cluster
    if (upstream && token) return clientOf(upstream, token)
    throw new ProblemError('unauthenticated', 'You are not logged in to a cluster.')
  }
  return {
    'update.check': async () => {
      offer = cluster.token ? await findOffer(client(), installed) : undefined
      const offered = offer && { version: offer.version, name: offer.file.name, bytes: offer.file.bytes }
      return { version: installed.version, offered: offered ?? null }
    },
    'update.get': async () => {
      if (!offer) throw new ProblemError('not_found', 'No update is available from the cluster.')
      const { file, command } = await fetchOffer(
        client(),
        offer,
        installed,
        downloads,
        AbortSignal.timeout(downloadTimeoutMs),
      )
      return { file, command: command ?? null, isInPlace: installed.appImage !== undefined }
    },
  }
}
