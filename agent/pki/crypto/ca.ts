// @peculiar/x509 resolves its parts by decorators' metadata: this must come first.
import 'reflect-metadata'
import { createPrivateKey, hash, randomBytes, webcrypto, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  type JsonGeneralNames,
  Name,
  PemConverter,
  Pkcs10CertificateRequest,
  Pkcs10CertificateRequestGenerator,
  type PublicKey,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate as Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509'
import { ProblemError } from '../../../contract/index.ts'

/** A certificate and its private key, both PEM. */
export interface Pair {
  readonly cert: string
  readonly key: string
}

/**
 * An agent's TLS credentials, in PEM format. `cert` may be followed by cross-certificates from older CAs. `ca` may
 * contain several CAs, newest first.
 */
export interface Credentials extends Pair {
  readonly ca: string
}

export interface NodeCertificate {
  readonly ca: Pair
  /** The PKCS#10 request (PEM). Only its key is used, and the names come from the other fields. */
  readonly request: string
  readonly cluster: string
  readonly member: number
  /** Host name. */
  readonly name: string
  /** Additional host names and IP addresses for the certificate. */
  readonly hosts: readonly string[]
  readonly now?: Date
}

const p256 = { name: 'ECDSA', namedCurve: 'P-256' }
const signing = { name: 'ECDSA', hash: 'SHA-256' }
const hour = 3_600_000
const day = 24 * hour
const newKeys = () => webcrypto.subtle.generateKey(p256, true, ['sign', 'verify'])

/** Backdates a certificate, so that it is valid on hosts whose clocks are slightly behind. */
const notBefore = (now: Date) => new Date(now.getTime() - hour)

/** Creates a cluster's certificate authority. */
export async function createCa(name: string, now = new Date()): Promise<Pair> {
  const keys = await newKeys()
  // Typed, not as text: the name may hold characters that mean something in a distinguished name.
  const subject = new Name([{ CN: [{ utf8String: name }] }])
  const from = notBefore(now)
  const cert = await certify({ keys, subject, from, until: inTenYears(now), signingKey: keys.privateKey })
  return { cert, key: await exportKey(keys.privateKey) }
}

/**
 * Creates the successor of a CA, and a cross-certificate signed by the old CA (RFC 4210 §4.4, NewWithOld). Both CAs
 * have the same name, so the cross-certificate does not count towards the path length. The new CA's validity starts one
 * second after the old one's, which orders them regardless of clocks.
 */
export async function succeedCa(old: Pair, now = new Date()): Promise<{ ca: Pair; link: string }> {
  const before = new Certificate(old.cert)
  const keys = await newKeys()
  const from = new Date(before.notBefore.getTime() + 1000)
  const common = { keys, subject: before.subjectName, from }
  const until = new Date(Math.max(inTenYears(now).getTime(), before.notAfter.getTime()))
  const cert = await certify({ ...common, until, signingKey: keys.privateKey })
  const link = await certify({
    ...common,
    until: before.notAfter,
    signingKey: await importKey(old.key),
    by: before,
  })
  return { ca: { cert, key: await exportKey(keys.privateKey) }, link }
}

const inTenYears = (now: Date) => new Date(now.getTime() + 3653 * day)

/** Creates a CA certificate: self-signed, or cross-signed if `by` is given. */
async function certify(of: {
  readonly keys: webcrypto.CryptoKeyPair
  readonly subject: Name
  readonly from: Date
  readonly until: Date
  readonly signingKey: webcrypto.CryptoKey
  readonly by?: Certificate
}): Promise<string> {
  const { keys, subject, by } = of
  const cert = await X509CertificateGenerator.create(
    {
      serialNumber: newSerial(),
      subject,
      issuer: subject,
      notBefore: of.from,
      notAfter: of.until,
      publicKey: keys.publicKey,
      signingKey: of.signingKey,
      signingAlgorithm: signing,
      extensions: [
        new BasicConstraintsExtension(true, 0, true),
        new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
        await SubjectKeyIdentifierExtension.create(keys.publicKey, false, webcrypto),
        // The CAs share a name, so the key identifier tells them apart.
        ...(by ? [await AuthorityKeyIdentifierExtension.create(by, false, webcrypto)] : []),
      ],
    },
    webcrypto,
  )
  return cert.toString('pem')
}

/** Creates a node's private key and a certificate request for it. */
export async function createKeyAndRequest(): Promise<{ key: string; request: string }> {
  const keys = await newKeys()
  const request = await Pkcs10CertificateRequestGenerator.create(
    { name: [{ CN: ['node'] }], keys, signingAlgorithm: signing },
    webcrypto,
  )
  return { key: await exportKey(keys.privateKey), request: request.toString('pem') }
}

/** Signs a node certificate. Throws ProblemError `invalid_request` if the request is not acceptable. */
export async function signNode(options: NodeCertificate): Promise<string> {
  const publicKey = await requestedKey(options.request)
  return issue(publicKey, options, notBefore(options.now ?? new Date()))
}

/**
 * Reissues a certificate for the same key. It is valid from the CA's first day, in case the signer's clock is far
 * ahead.
 */
export async function renewNode(cert: string, options: Omit<NodeCertificate, 'request'>): Promise<string> {
  const [own = cert] = certificatesIn(cert)
  const { publicKey } = new Certificate(own)
  return issue(publicKey, options, new Certificate(options.ca.cert).notBefore)
}

async function issue(
  publicKey: PublicKey,
  options: Omit<NodeCertificate, 'request'>,
  from: Date,
): Promise<string> {
  const ca = new Certificate(options.ca.cert)
  const now = options.now ?? new Date()
  const cert = await X509CertificateGenerator.create(
    {
      serialNumber: newSerial(),
      subject: [{ CN: [`member-${options.member}`] }, { O: [options.cluster] }],
      issuer: ca.subjectName,
      notBefore: from,
      notAfter: new Date(now.getTime() + 365 * day),
      publicKey,
      signingKey: await importKey(options.ca.key),
      signingAlgorithm: signing,
      extensions: [
        new BasicConstraintsExtension(false, undefined, true),
        new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
        // Every agent is a server for API clients, and both client and server for its peers.
        new ExtendedKeyUsageExtension(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']),
        new SubjectAlternativeNameExtension(namesOf(options)),
        await SubjectKeyIdentifierExtension.create(publicKey, false, webcrypto),
        await AuthorityKeyIdentifierExtension.create(ca, false, webcrypto),
      ],
    },
    webcrypto,
  )
  return cert.toString('pem')
}

/** Returns the cluster and member named in a certificate. The caller must have verified the chain. */
export function memberOf(cert: X509Certificate | string): { cluster: string; member: number } | undefined {
  const names = typeof cert === 'string' ? parse(cert)?.subjectAltName : cert.subjectAltName
  // Node quotes any name that holds a comma or a quote, so splitting cannot be tricked into seeing another one.
  const members = (names ?? '').split(', ').flatMap((name) => memberName.exec(name) ?? [])
  const [, cluster, member] = members
  return members.length === 3 && cluster && member ? { cluster, member: Number(member) } : undefined
}
const memberName = /^URI:urn:submarine:cluster:([A-Za-z0-9_-]{1,64}):member:([1-9][0-9]{0,14})$/

/** Returns the SHA-256 of a certificate's DER form, in lower-case hex. */
export function fingerprint(pem: string): string {
  return hash('sha256', new X509Certificate(pem).raw, 'hex')
}

/** Whether the certificate is signed by one of the CAs and matches the key. Validity dates are not checked. */
export function belongTogether({ ca, cert, key }: Credentials): boolean {
  const node = parse(cert)
  if (!node || issuerOf(node, certificatesIn(ca)) === undefined) return false
  try {
    return node.checkPrivateKey(createPrivateKey(key))
  } catch {
    return false
  }
}

/** Returns the CA that directly signed the certificate, or undefined if none did. */
export function issuerOf(cert: X509Certificate | string, authorities: readonly string[]): string | undefined {
  const node = typeof cert === 'string' ? parse(cert) : cert
  return authorities.find((pem) => {
    const issuer = parse(pem)
    return issuer?.ca && node?.checkIssued(issuer) && node.verify(issuer.publicKey)
  })
}

/** Splits a PEM text into its certificates. */
export const certificatesIn = (pem: string): string[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []).map((one) => `${one}\n`)

/** Joins certificates into one PEM text, without duplicates. */
export const bundle = (...certificates: readonly string[]): string =>
  [...new Set(certificates.flatMap(certificatesIn))].join('')

/** Whether the first of two CAs of a cluster is the newer one. */
export const isNewer = (ca: string, than: string): boolean =>
  new X509Certificate(ca).validFromDate > new X509Certificate(than).validFromDate

/** Returns the SHA-256 of the public key (SPKI, DER) in lower-case hex. It stays the same across renewals. */
export const keyFingerprint = (cert: X509Certificate | string): string => {
  const { publicKey } = typeof cert === 'string' ? new X509Certificate(cert) : cert
  return hash('sha256', publicKey.export({ type: 'spki', format: 'der' }), 'hex')
}

function parse(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem)
  } catch {
    return undefined
  }
}

/** Throws ProblemError `invalid_request` when `signNode` would. */
export async function checkRequest(request: string): Promise<void> {
  await requestedKey(request)
}

async function requestedKey(pem: string): Promise<PublicKey> {
  let request: Pkcs10CertificateRequest
  try {
    request = new Pkcs10CertificateRequest(pem)
    if (!(await request.verify(webcrypto))) throw new Error('the signature does not match the request’s key')
  } catch (cause) {
    throw new ProblemError('invalid_request', `Invalid PKCS#10 certificate request: ${String(cause)}`, {
      cause,
    })
  }
  const { name, namedCurve } = request.publicKey.algorithm as { name: string; namedCurve?: string }
  if (name !== 'ECDSA' || namedCurve !== 'P-256')
    throw new ProblemError('invalid_request', 'The certificate request must contain an EC P-256 key.')
  return request.publicKey
}

function namesOf({ cluster, member, name, hosts }: Omit<NodeCertificate, 'request'>): JsonGeneralNames {
  const url = `urn:submarine:cluster:${cluster}:member:${member}`
  if (!memberName.test(`URI:${url}`)) throw new Error(`invalid URI for a certificate: ${url}`)
  const { [0]: names = [], [4]: v4 = [], [6]: v6 = [] } = Object.groupBy([name, ...hosts], isIP)
  for (const one of names)
    if (!/^[A-Za-z0-9._-]{1,253}$/.test(one)) throw new Error(`invalid host name for a certificate: ${one}`)
  return [
    { type: 'url', value: url },
    ...[...new Set(['localhost', 'host.docker.internal', ...names])].map((value) => ({
      type: 'dns' as const,
      value,
    })),
    ...[...new Set(['127.0.0.1', '::1', ...v4, ...v6])].map((value) => ({ type: 'ip' as const, value })),
  ]
}

/** Positive and of full length whatever the random bits are (RFC 5280 §4.1.2.2). */
function newSerial(): string {
  const bytes = randomBytes(16)
  bytes[0] = ((bytes[0] ?? 0) & 0x3f) | 0x40
  return bytes.toString('hex')
}

async function exportKey(key: webcrypto.CryptoKey): Promise<string> {
  return PemConverter.encode(await webcrypto.subtle.exportKey('pkcs8', key), 'PRIVATE KEY')
}

async function importKey(pem: string): Promise<webcrypto.CryptoKey> {
  const [der] = PemConverter.decode(pem)
  if (!der) throw new Error('no private key in the PEM text')
  return webcrypto.subtle.importKey('pkcs8', der, p256, false, ['sign'])
}
