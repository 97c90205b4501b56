import { X509Certificate } from 'node:crypto'
import { text } from 'node:stream/consumers'
import { z } from 'zod'
import {
  belongTogether,
  bundle,
  certificatesIn,
  type Credentials,
  fingerprint,
  isNewer,
  issuerOf,
  keyFingerprint,
} from './crypto/ca.ts'
import { retryDelay } from '../../contract/api/retry-delay.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { message } from '../../contract/messages/cluster.ts'
import { timeLimited } from '../time/time-limit.ts'
import { hostNamesOf } from './host-names.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { placeOf, trustedBy } from './renewal-gate.ts'
import { type ClusterSigner, hostsOf, namesHost } from './signer.ts'
import { type State, theCluster } from '../state/state.ts'
import type { AddressBook } from '../peers/address-book.ts'
import { alpn, dial, type Log, type Self } from '../peers/tls.ts'
import { period } from '../time/time-scale.ts'

interface Options {
  readonly credentials: Credentials
  readonly self: Pick<Self, 'cluster' | 'member'>
  readonly state: () => State
  /** Members that may have the cluster key, the likeliest first. */
  readonly voters: () => readonly number[]
  readonly addresses: Pick<AddressBook, 'of'>
  readonly signer: Pick<ClusterSigner, 'renew'>
  /** Saves new credentials to disk before they are used. */
  readonly keep: (credentials: Credentials) => Promise<void>
  /** Reports this node's certificate to the cluster. */
  readonly report?: (certificate: Held) => Promise<unknown>
  readonly log: Log
  /** Returns the wall-clock time in ms, for comparison with validity dates. */
  readonly now?: () => number
  readonly everyMs?: number
}

/** Identifies a certificate by the fingerprints of its key and its CA. */
export interface Held {
  readonly key: string
  readonly ca: string
}

/** Called with new credentials. `distrusts` is true if a CA is no longer trusted. */
export type Renewed = (credentials: Credentials, distrusts: boolean) => void

const pem = z.string().max(20_000)
/** `ca` lists the trusted CAs, newest first. */
const Answer = z.union([z.object({ certificate: pem, ca: pem }), z.object({ refused: z.string() })])
const timeoutMs = 3_000

/**
 * Renews this node's certificate when a third of its lifetime is left, or the CA or the node's address or names have changed.
 * A voter signs its own certificate. Other nodes ask a voter, which accepts an expired or outdated certificate if the
 * key is the member's known key. Renewal needs no quorum, so a cluster can start after all its certificates have expired.
 */
export class Certificates {
  readonly #options: Options
  readonly #now: () => number
  readonly #listeners = new Set<Renewed>()
  readonly #closing = new AbortController()
  #credentials: Credentials
  #onDisk: Credentials
  /** Whether a peer has a certificate from a CA that is missing from this node's state. */
  #outdated = false
  #reporting = false
  #timer: NodeJS.Timeout | undefined
  #reconciling: Promise<void> | undefined
  #again = false
  #inOrder: { readonly seen: readonly unknown[]; readonly until: number } | undefined
  #failure = ''
  /** The names that the certificate lacks, and the renewals that were tried for them. `address` is set if it is one. */
  #unnamed: { readonly names: string; readonly address: string; tries: number; nextAt: number } | undefined

  constructor(options: Options) {
    this.#options = options
    this.#now = options.now ?? Date.now
    const { ca, ...own } = options.credentials
    this.#credentials = { ...own, ca: bundle(ca) }
    this.#onDisk = this.#credentials
  }

  get current(): Credentials {
    return this.#credentials
  }

  warnings(): Message[] {
    const { address = '', tries = 0 } = this.#unnamed ?? {}
    return address && tries > 2 ? [message('network.address_unproven', { address })] : []
  }

  onRenewed(listener: Renewed): void {
    this.#listeners.add(listener)
  }

  /** Triggers a renewal, because a peer presented a certificate from a newer CA. */
  metNewer(): void {
    if (this.#outdated) return
    this.#outdated = true
    void this.look()
  }

  start(): void {
    this.#timer = setInterval(() => void this.look(), this.#options.everyMs ?? period(5_000))
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#closing.abort()
  }

  /** Renews the certificate if that is due. Never throws, and failures are retried later. */
  look(): Promise<void> {
    // A change during a running check causes another check.
    if (this.#reconciling) this.#again = true
    this.#reconciling ??= this.#reconcileUntilDone().finally(() => (this.#reconciling = undefined))
    return this.#reconciling
  }

  async #reconcileUntilDone(): Promise<void> {
    do {
      this.#again = false
      await this.#reconcile()
    } while (this.#again && !this.#closing.signal.aborted)
  }

  async #reconcile(): Promise<void> {
    if (this.#isInOrder()) return
    // Changes after this point are handled by the next check.
    const seen = this.#seen()
    this.#updateTrust()
    const { log } = this.#options
    try {
      if (this.#isDue() || this.#triesForNames()) await this.#renew()
      // The old CA can be removed from disk once the certificate has been replaced.
      if (this.#forDisk(this.#credentials).ca !== this.#onDisk.ca) await this.#save(this.#credentials)
      const retryInMs = (this.#findUnnamed()?.nextAt ?? Infinity) - performance.now()
      const until = Math.min(dueAt(this.#credentials.cert), this.#now() + retryInMs)
      if (this.#reportIssuer()) this.#inOrder = { seen, until }
      this.#failure = ''
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error)
      if (reason === this.#failure) return
      this.#failure = reason
      const { validTo } = new X509Certificate(this.#credentials.cert)
      log.warn({ reason, expires: validTo }, 'failed to renew the node certificate; will retry')
    }
  }

  /** Whether nothing has changed since the last complete check. Parsing certificates is costly for an idle agent. */
  #isInOrder(): boolean {
    const { seen = [], until = 0 } = this.#inOrder ?? {}
    const now = this.#seen()
    return this.#now() <= until && seen.every((one, at) => one === now[at])
  }

  /** Returns the inputs of a check, except the time. */
  #seen(): readonly unknown[] {
    const { cluster, nodes } = this.#options.state()
    const own = nodes.get(nodeIdOf(this.#options.self.member))
    return [
      this.#credentials,
      this.#onDisk,
      this.#outdated,
      cluster.get(theCluster),
      own?.certificate,
      own?.address,
      own?.name,
      hostNamesOf({ nodes }, own?.id ?? '').join(),
    ]
  }

  /** The state lists the trusted CAs, but a node that was offline may have learned of a newer one during a renewal. */
  #updateTrust(): void {
    const row = this.#options.state().cluster.get(theCluster)
    const [newest] = certificatesIn(this.#credentials.ca)
    if (!row || newest === undefined || isNewer(newest, row.ca)) return
    const ca = trustedBy(row)
    if (ca === this.#credentials.ca) return
    this.#outdated = false
    this.#use({ ...this.#credentials, ca })
  }

  #isDue(): boolean {
    const { ca, cert } = this.#credentials
    const isOfNewest = issuerOf(cert, certificatesIn(ca).slice(0, 1)) !== undefined
    return this.#outdated || !isOfNewest || this.#now() > dueAt(cert)
  }

  #findUnnamed() {
    const { state, self } = this.#options
    const { name, address, hostNames } = placeOf(state(), self.member)
    const cert = new X509Certificate(this.#credentials.cert)
    const lacks = (host: string) => !namesHost(cert, host)
    const names = [name, ...hostsOf(address), ...hostNames].filter(lacks).join()
    // A replica that is catching up does not know this node's name yet.
    if (!names || !state().nodes.has(nodeIdOf(self.member))) this.#unnamed = undefined
    else if (this.#unnamed?.names !== names)
      this.#unnamed = { names, address: hostsOf(address).some(lacks) ? address : '', tries: 0, nextAt: 0 }
    return this.#unnamed
  }

  /** Whether to renew for a new name or address now. A voter that cannot confirm one leaves it out, so tries back off. */
  #triesForNames(): boolean {
    const unnamed = this.#findUnnamed()
    if (!unnamed || performance.now() < unnamed.nextAt) return false
    const longest = unnamed.address ? 600_000 : 3_600_000
    unnamed.nextAt = performance.now() + retryDelay(unnamed.tries++, { first: 2000, longest })
    return true
  }

  async #renew(): Promise<void> {
    const { cert, ca = this.#credentials.ca } = await this.#renewed()
    const next = { ...this.#credentials, cert, ca: this.#withNewer(ca) }
    const [newest = ''] = certificatesIn(next.ca)
    if (!belongTogether({ ...next, ca: newest }))
      throw new Error('the new certificate does not match this node’s key and the current CA')
    await this.#save(next)
    this.#outdated = false
    this.#use(next)
    this.#options.log.info({ expires: new X509Certificate(cert).validTo }, 'renewed the node certificate')
  }

  /** Adds a peer's CAs if they are newer than ours. */
  #withNewer(received: string): string {
    const [held = ''] = certificatesIn(this.#credentials.ca)
    const [newest] = certificatesIn(received)
    return newest !== undefined && isNewer(newest, held)
      ? bundle(received, this.#credentials.ca)
      : this.#credentials.ca
  }

  #use(next: Credentials): void {
    const now = new Set(certificatesIn(next.ca))
    const distrusts = certificatesIn(this.#credentials.ca).some((ca) => !now.has(ca))
    this.#credentials = next
    for (const listener of this.#listeners) listener(next, distrusts)
  }

  /** Retains the CA of the certificate that is on disk, so that the data directory can always be opened. */
  #forDisk(next: Credentials): Credentials {
    const { ca, cert } = this.#onDisk
    return { ...next, ca: bundle(next.ca, issuerOf(cert, certificatesIn(ca)) ?? '') }
  }

  async #save(next: Credentials): Promise<void> {
    const saved = this.#forDisk(next)
    await this.#options.keep(saved)
    this.#onDisk = saved
  }

  /** Reports the certificate, which a CA rotation waits for. Returns whether it is already reported. */
  #reportIssuer(): boolean {
    const { state, self, report, log } = this.#options
    const { ca, cert } = this.#credentials
    const issuer = issuerOf(cert, certificatesIn(ca))
    const row = state().nodes.get(nodeIdOf(self.member))
    if (!report) return true
    if (this.#reporting || !row || issuer === undefined) return false
    const held = { key: keyFingerprint(cert), ca: fingerprint(issuer) }
    if (row.certificate?.key === held.key && row.certificate.ca === held.ca) return true
    this.#reporting = true
    report(held)
      .catch((error: unknown) => log.debug({ error: String(error) }, 'failed to report the node certificate'))
      .finally(() => (this.#reporting = false))
    return false
  }

  async #renewed(): Promise<{ cert: string; ca?: string | undefined }> {
    const { self, signer, state, voters } = this.#options
    const own = this.#outdated
      ? undefined
      : await signer.renew(this.#credentials.cert, placeOf(state(), self.member))
    if (own !== undefined) return { cert: own }
    const reasons: string[] = []
    for (const member of voters()) {
      if (member === self.member) continue
      try {
        return await this.#ask(member)
      } catch (error) {
        reasons.push(`member ${member}: ${error instanceof Error ? error.message : String(error)}`)
      }
    }
    throw new Error(reasons.join('; ') || 'no known voter')
  }

  async #ask(member: number): Promise<{ cert: string; ca?: string | undefined }> {
    const { self, addresses } = this.#options
    const signal = timeLimited(this.#closing.signal, timeoutMs)
    const target = { member, protocol: alpn.renew, timeoutMs, signal }
    const credentials = () => this.#credentials
    const socket = await dial(
      { ...self, credentials, advertised: () => '' },
      await addresses.of(member),
      target,
    )
    const end = () => socket.destroy()
    signal.addEventListener('abort', end)
    try {
      const answer = Answer.parse(JSON.parse(await text(socket)))
      if ('refused' in answer) throw new Error(answer.refused)
      const { certificate: cert, ca } = answer
      if (issuerOf(cert, certificatesIn(this.#withNewer(ca)).slice(0, 1)) === undefined)
        throw new Error('the peer does not have the current CA yet')
      return { cert, ca }
    } finally {
      signal.removeEventListener('abort', end)
      socket.destroy()
    }
  }
}

/** Returns the time at which a third of a certificate's lifetime is left, in ms since the epoch. */
function dueAt(pem: string): number {
  const { validFromDate, validToDate } = new X509Certificate(pem)
  // A renewed certificate is backdated to the start of its CA, so cap the lifetime at a year.
  const life = Math.min(validToDate.getTime() - validFromDate.getTime(), 365 * 24 * 3_600_000)
  return validToDate.getTime() - life / 3
}
