import type { SwitchCluster } from './connections.ts'
import type { Profile } from './profiles.ts'

export const linkScheme = 'submarine'

/** Returns the `submarine://` link in the command-line arguments, if any. */
export const linkIn = (argv: readonly string[]): string | undefined =>
  argv.find((arg) => arg.startsWith(`${linkScheme}://`))

/**
 * Listens for links before the app is ready. The returned function sets the handler for future links, and returns the last
 * link received so far.
 */
export function holdLinks(
  listen: (listener: (link: string) => void) => void,
): (open: (link: string) => void) => string | undefined {
  let held: string | undefined
  let take = (link: string): void => void (held = link)
  listen((link) => take(link))
  return (open) => {
    take = open
    return held
  }
}

export interface LinkTarget {
  /** The name or id of a cluster, as the link has it. */
  readonly cluster: string
  /** Undefined if the cluster is not saved in this app. */
  readonly profile: Profile | undefined
  /** A page of the console, never the API. */
  readonly page: string
}

/** Parses `submarine://CLUSTER/experiments/ID`. Links are untrusted, so they can only open a page. */
export function readLink(link: string, profiles: readonly Profile[]): LinkTarget | undefined {
  const url = URL.parse(link)
  if (url?.protocol !== `${linkScheme}:` || url.username || url.password) return undefined
  const cluster = decoded(url.host)
  const page = url.pathname || '/'
  const isPage =
    /^\/(?!\/)[\w\-./%~]*$/.test(page) && !/^\/(api|connect)(\/|$)/i.test(decoded(page) ?? '/api')
  if (!cluster || !isPage) return undefined
  const named = (profile: Profile) => profile.name.toLowerCase() === cluster.toLowerCase()
  return { cluster, profile: profiles.find(({ id }) => id === cluster) ?? profiles.find(named), page }
}

function decoded(text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}

/** Opens the page that a link names. For an unknown cluster, it opens the connection page with a notice. */
export async function followLink(
  link: string,
  known: readonly Profile[],
  { switchCluster, go }: { switchCluster: SwitchCluster; go: (page: string) => void },
): Promise<void> {
  const target = readLink(link, known)
  if (!target) return go('/')
  const { profile, page } = target
  if (!profile) return go(`/connect?unknown=${encodeURIComponent(target.cluster)}`)
  const { starts } = await switchCluster(profile.id)
  go(starts ? '/connect' : page)
}
