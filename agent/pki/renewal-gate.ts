import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { bundle, certificatesIn, issuerOf, keyFingerprint, memberOf } from './crypto/ca.ts'
import { formatAddress, parseAddress } from '../net/host-port.ts'
import { hostNamesOf } from './host-names.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { type ClusterSigner, hostsOf, namesHost, type Place } from './signer.ts'
import { type ClusterRow, type State, theCluster } from '../state/state.ts'
import { alpn, dial, type Log, type Self } from '../peers/tls.ts'

interface Options {
  readonly self: Self
  readonly state: () => State
  readonly signer: Pick<ClusterSigner, 'renew'>
  readonly log: Log
}

const timeoutMs = 3_000
/** Renewal callers may present certificates that are not valid for anything else. */
const mostCallers = 32

/** Returns the trusted CA certificates as one PEM text, newest first. */
export const trustedBy = ({ ca, former_ca }: Pick<ClusterRow, 'ca' | 'former_ca'>): string =>
  bundle(ca, former_ca ?? '')

/**
 * Returns a member's names and address for its certificate, with defaults if this replica does not know the member yet.
 */
export function placeOf(state: State, member: number): Place {
  const { name = `member-${member}`, address = '' } = state.nodes.get(nodeIdOf(member)) ?? {}
  return { member, name, address, hostNames: hostNamesOf(state, nodeIdOf(member)) }
}

/** Serves certificate renewals (see `Certificates`) to members, even if their old certificate is no longer valid. */
export class RenewalGate {
  readonly #options: Options
  #callers = 0

  constructor(options: Options) {
    this.#options = options
  }

  /** Handles an `alpn.renew` connection. The caller has proven only that it holds the key of its certificate. */
  answer(socket: TLSSocket): void {
    if (this.#callers >= mostCallers) return void socket.destroy()
    this.#callers++
    socket.setTimeout(timeoutMs, () => socket.destroy())
    socket.once('close', () => this.#callers--)
    this.#sign(socket.getPeerX509Certificate()).then(
      (answer) => socket.end(JSON.stringify(answer)),
      (error: unknown) =>
        socket.end(JSON.stringify({ refused: error instanceof Error ? error.message : String(error) })),
    )
  }

  async #sign(cert: X509Certificate | undefined): Promise<{ certificate: string; ca: string }> {
    const { self, state, signer, log } = this.#options
    const row = state().cluster.get(theCluster)
    const named = cert && memberOf(cert)
    if (!cert || !row || named?.cluster !== self.cluster || !this.#knows(cert, row, named.member))
      throw new Error('the peer presented no certificate of this cluster')
    if (!state().nodes.has(nodeIdOf(named.member)))
      throw new Error(`member ${named.member} is not in the cluster`)
    const place = placeOf(state(), named.member)
    const claimed = [...hostsOf(place.address), ...place.hostNames]
    const proven = await Promise.all(claimed.map((host) => this.#isAt(cert, row, place, host)))
    const hostNames = claimed.filter((_, at) => proven[at])
    const certificate = await signer.renew(cert.toString(), { ...place, address: '', hostNames })
    if (certificate === undefined)
      throw new Error('this agent has no cluster key and cannot sign certificates')
    log.info({ member: named.member }, 'signed a new certificate for a member')
    return { certificate, ca: trustedBy(row) }
  }

  /** A node reports its own address and host names, so a new one is certified only if that node answers there. */
  async #isAt(
    cert: X509Certificate,
    row: ClusterRow,
    { member, address }: Place,
    host: string,
  ): Promise<boolean> {
    if (issuerOf(cert, certificatesIn(trustedBy(row))) !== undefined && namesHost(cert, host)) return true
    const target = { member, protocol: alpn.peer, timeoutMs: timeoutMs / 2 }
    return dial(this.#options.self, [formatAddress(host, parseAddress(address)?.port ?? 0)], target).then(
      (socket) => !!socket.destroy(),
      () => false,
    )
  }

  /**
   * Ignores validity dates. A certificate from an untrusted CA is accepted if it has the member's recorded key, which
   * the caller has proven to hold. A stolen old CA key is therefore not enough.
   */
  #knows(cert: X509Certificate, row: ClusterRow, member: number): boolean {
    if (issuerOf(cert, certificatesIn(trustedBy(row))) !== undefined) return true
    return this.#options.state().nodes.get(nodeIdOf(member))?.certificate?.key === keyFingerprint(cert)
  }
}
