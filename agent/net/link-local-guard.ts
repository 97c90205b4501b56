import { lookup, type LookupAddress } from 'node:dns'
import { isIP } from 'node:net'
import { buildConnector } from 'undici'
import { isOfHost } from '../../contract/index.ts'

type Found = (error: Error | null, addresses: LookupAddress[]) => void
type Resolve = (host: string, options: object, done: Found) => void
const all: Resolve = (host, options, done) => lookup(host, { ...options, all: true }, done)

const refused = (address: string) =>
  new Error(`refusing to connect to ${address}: link-local addresses can expose the host’s credentials`)

/** Returns a DNS lookup that rejects link-local addresses, where cloud metadata services expose credentials. */
export function guardedLookup(resolve: Resolve = all) {
  return (
    host: string,
    options: { readonly all?: boolean | undefined },
    done: (error: Error | null, address?: string | LookupAddress[], family?: number) => void,
  ): void =>
    resolve(host, options, (error, found) => {
      const bad = error ? undefined : found.find(({ address }) => isOfHost(inUrl(address)))
      if (error || bad) return done(error ?? refused(bad?.address ?? host))
      if (options.all) return done(null, found)
      done(null, found[0]?.address, found[0]?.family)
    })
}

const inUrl = (address: string) => (isIP(address) === 6 ? `[${address}]` : address)

/** Returns an undici connector for user-supplied URLs that rejects link-local addresses, also after redirects. */
export function guarded(options: buildConnector.BuildOptions): buildConnector.connector {
  const connect = buildConnector({ ...options, lookup: guardedLookup() as never })
  return (to, done) => {
    if (isOfHost(inUrl(to.hostname.replace(/^\[|\]$/g, '')))) return done(refused(to.hostname), null)
    return connect(to, done)
  }
}
