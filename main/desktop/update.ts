import { ProblemError } from '../../contract/api/problem.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import { clientOf } from './client.ts'
import type { CurrentCluster } from './current-cluster.ts'
import type { News } from './news.ts'
import { fetchOffer, findOffer, type Installed, type Offer } from './installer.ts'

/** An installer may take a while over a slow line. */
const patience = 60 * 60_000

/**
 * Looks for a newer version, and tells of each once: also whoever looks at the window, which shows it only on the page that
 * this leads to.
 */
export function newerVersions(
  handlers: HandlersOf<'update'>,
  tell: (news: News) => void,
): () => Promise<void> {
  const told = new Set<string>()
  return async () => {
    const { offered } = await handlers['update.look']({})
    if (!offered || told.has(offered.version)) return
    told.add(offered.version)
    const title = `Version ${offered.version} of this app`
    tell({ title, body: 'The cluster runs it, and has its installer.', page: '/connect' })
  }
}

/** The page's side of newer versions: what the cluster offers, and getting it. */
export function updateHandlers(
  cluster: CurrentCluster,
  installed: Installed,
  downloads: string,
): HandlersOf<'update'> {
  let offer: Offer | undefined
  const client = () => {
    const { upstream, token } = cluster
    if (upstream && token) return clientOf(upstream, token)
    throw new ProblemError('unauthenticated', 'nobody is signed in to a cluster')
  }
  return {
    'update.look': async () => {
      offer = cluster.token ? await findOffer(client(), installed) : undefined
      const offered = offer && { version: offer.version, name: offer.file.name, bytes: offer.file.bytes }
      return { version: installed.version, offered: offered ?? null }
    },
    'update.get': async () => {
      if (!offer) throw new ProblemError('not_found', 'the cluster offers no newer version')
      const { file, command } = await fetchOffer(
        client(),
        offer,
        installed,
        downloads,
        AbortSignal.timeout(patience),
      )
      return { file, command: command ?? null, isInPlace: installed.appImage !== undefined }
    },
  }
}
