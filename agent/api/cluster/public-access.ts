import { createPrivateKey, X509Certificate } from 'node:crypto'
import { createSecureContext, getCACertificates } from 'node:tls'
import type { PublicAccess, PublicAccessChange } from '../../../contract/cluster/public-access.ts'
import { type Actor, invalidField } from '../../../contract/index.ts'
import { bundle, certificatesIn } from '../../pki/crypto/ca.ts'
import { environmentSettingsOf } from '../../state/images/kernels.ts'
import { hasSiteCertificate, publicAccessOf } from '../../state/settings/public-access.ts'
import { siteKeyContext } from '../../state/nodes/sealed.ts'
import { authorize } from '../access/authorize.ts'
import { awaitConsistency, type Consistency, type ServiceDeps } from '../context.ts'

/** The URLs under which a site publishes the cluster, and their TLS certificate. */
export function createPublicAccess({ cluster, seal, now = Date.now }: ServiceDeps) {
  function view(): PublicAccess {
    const { urls, certificate: own } = publicAccessOf(cluster.state())
    return { urls, certificate: own && { names: own.names, expires_at: own.expires_at } }
  }
  return {
    urls: () => publicAccessOf(cluster.state()).urls,
    hasCertificate: (name: string) => hasSiteCertificate(cluster.state(), name),
    hasSessionUrl: () => !!environmentSettingsOf(cluster.state()).session_url,
    async get(actor: Actor, consistency: Consistency): Promise<PublicAccess> {
      authorize(actor, 'cluster:admin')
      await awaitConsistency(cluster, consistency)
      return view()
    },
    async update(actor: Actor, { urls, tls }: PublicAccessChange): Promise<PublicAccess> {
      authorize(actor, 'cluster:admin')
      const change = {
        ...(urls && { urls: [...new Set(urls.map((url) => new URL(url).origin))] }),
        ...(tls !== undefined && {
          certificate: tls && readCertificate(tls.certificate, tls.key, now()),
          sealed: tls && (await seal(tls.key, siteKeyContext)),
        }),
      }
      await cluster.propose({ type: 'publicAccess.update', change }, actor)
      return view()
    },
  }
}

function readCertificate(text: string, key: string, now: number) {
  const at = '/tls/certificate'
  // The text may also hold the key, which must not be stored unencrypted.
  const pem = bundle(...certificatesIn(text))
  const leaf = parse(at, 'a certificate in PEM format', () => new X509Certificate(pem))
  if (
    !leaf.checkPrivateKey(parse('/tls/key', 'an unencrypted key in PEM format', () => createPrivateKey(key)))
  )
    throw invalidField('/tls/key', 'does not belong to the first certificate of the chain')
  parse(at, 'a valid chain with keys that are strong enough', () => createSecureContext({ cert: pem, key }))
  const names = [...(leaf.subjectAltName?.toLowerCase().match(/(?<=dns:)[\w.*-]+/g) ?? [])]
  if (!names.length) throw invalidField(at, 'expected a DNS name as a subject alternative name')
  const expires_at = leaf.validToDate.toISOString()
  if (Date.parse(expires_at) < now) throw invalidField(at, `expired at ${expires_at}`)
  checkChain(
    leaf,
    certificatesIn(pem).map((one) => new X509Certificate(one)),
  )
  return { pem, names, expires_at }
}

/** Throws unless the chain leads to a CA of this host, or includes its own root. Unlike browsers, curl fetches no intermediates. */
function checkChain(leaf: X509Certificate, chain: readonly X509Certificate[]): void {
  const roots = [...getCACertificates('default'), ...getCACertificates('system')].map(
    (one) => new X509Certificate(one),
  )
  const isRoot = (one: X509Certificate) => one.subject === one.issuer && one.verify(one.publicKey)
  const issued = (one: X509Certificate) => (by: X509Certificate) =>
    one.checkIssued(by) && one.verify(by.publicKey)
  // The set grows during the loop, and visits each certificate once.
  const reached = new Set([leaf])
  for (const one of reached) {
    if (isRoot(one) || roots.filter(issued(one)).some(isRoot)) return
    for (const issuer of chain.filter(issued(one))) reached.add(issuer)
  }
  const issuer = [...reached].at(-1)?.issuer.replaceAll('\n', ', ')
  throw invalidField(
    '/tls/certificate',
    `lacks the certificate of the issuer "${issuer}", so clients would report "unable to get local issuer certificate"; ` +
      'use the full chain (fullchain.pem), and for a private CA also append its root certificate',
  )
}

function parse<T>(pointer: string, expected: string, read: () => T): T {
  try {
    return read()
  } catch {
    throw invalidField(pointer, `expected ${expected}`)
  }
}
