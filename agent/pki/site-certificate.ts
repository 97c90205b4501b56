import { createSecureContext, type SecureContext } from 'node:tls'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { hasSiteCertificate, publicAccessOf } from '../state/settings/public-access.ts'
import { siteKeyContext } from '../state/nodes/sealed.ts'
import type { Sealer } from './sealer.ts'

/** Selects the certificate that an admin has installed, by the name that a TLS client asks for. */
export function siteCertificate(
  cluster: Pick<Cluster, 'state'>,
  open: Sealer['open'],
  onError: (error: unknown) => void,
) {
  let context: SecureContext | undefined
  let pem: { cert: string; key: string } | undefined
  let loaded: string | null = null
  let loading = Promise.resolve()
  let retryAt = Infinity

  /** A learner asks a voter for the key. Until that succeeds, it presents the previous certificate. */
  function refresh(): Promise<void> {
    const { certificate, sealed } = publicAccessOf(cluster.state())
    if (!certificate || !sealed || (sealed === loaded && Date.now() < retryAt)) return loading
    loaded = sealed
    retryAt = Infinity
    return (loading = loading
      .then(async () => {
        const next = { cert: certificate.pem, key: await open(sealed, siteKeyContext) }
        context = createSecureContext(next)
        pem = next
      })
      .catch((error: unknown) => {
        retryAt = Date.now() + 5000
        onError(error)
      }))
  }

  const select = (name: string, done: (error: null, context?: SecureContext) => void): void =>
    hasSiteCertificate(cluster.state(), name.toLowerCase())
      ? void refresh().then(() => done(null, context))
      : done(null)
  /** Like `select`, in a form that can pass to another thread. */
  const pemFor = async (name: string) =>
    hasSiteCertificate(cluster.state(), name.toLowerCase()) ? refresh().then(() => pem) : undefined
  return { refresh, select, pemFor }
}
