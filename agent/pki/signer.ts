import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { parseAddress } from '../net/host-port.ts'
import { bundle, checkRequest, type Pair, renewNode, signNode } from './crypto/ca.ts'
import { openEnvelope } from './crypto/envelope.ts'
import { sha256Of } from './crypto/seal.ts'
import { ProblemError } from '../../contract/index.ts'
import type { Signer } from './admission.ts'
import { caKeyContext } from '../state/nodes/sealed.ts'
import { type State, theCluster } from '../state/state.ts'

export { caKeyContext } from '../state/nodes/sealed.ts'

/** The names and addresses in a member's certificate. */
export interface Place {
  readonly member: number
  readonly name: string
  readonly address: string
  readonly hostNames: readonly string[]
}

/** Signs certificates with the cluster's CA. The CA's key is stored encrypted in the state, so only voters can sign. */
export class ClusterSigner implements Signer {
  readonly sha256Of = sha256Of
  readonly #state: () => State
  readonly #clusterKey: () => Buffer | undefined

  constructor(state: () => State, clusterKey: () => Buffer | undefined) {
    this.#state = state
    this.#clusterKey = clusterKey
  }

  check(request: string): Promise<void> {
    return checkRequest(request)
  }

  /** Returns a signed certificate, followed by the cross-certificates for clients that trust an older CA. */
  async sign(request: string, of: { member: number; name: string; address: string }): Promise<string> {
    const signingCa = this.#signingCa()
    if (!signingCa)
      throw new ProblemError('no_leader', 'This agent has no cluster key and cannot sign certificates.')
    const { links, ...by } = signingCa
    const names = { member: of.member, name: of.name, hosts: hostsOf(of.address) }
    return bundle(await signNode({ ...by, request, ...names }), ...links)
  }

  /** Reissues a certificate. Returns undefined if this agent has no cluster key. */
  async renew(cert: string, of: Place): Promise<string | undefined> {
    const signingCa = this.#signingCa()
    if (!signingCa) return undefined
    const { links, ...by } = signingCa
    const names = { member: of.member, name: of.name, hosts: [...hostsOf(of.address), ...of.hostNames] }
    return bundle(await renewNode(cert, { ...by, ...names }), ...links)
  }

  #signingCa(): { ca: Pair; cluster: string; links: readonly string[] } | undefined {
    const row = this.#state().cluster.get(theCluster)
    const key = this.#clusterKey()
    if (!row || !key) return undefined
    return {
      ca: { cert: row.ca, key: openEnvelope(key, row.sealed_ca_key, caKeyContext(row.id)) },
      cluster: row.id,
      links: row.ca_links ?? [],
    }
  }
}

/** Whether a certificate is valid for a host name or an IP address. */
export const namesHost = (cert: X509Certificate, host: string): boolean =>
  !!(isIP(host)
    ? cert.checkIP(host)
    : cert.subjectAltName?.toLowerCase().split(', ').includes(`dns:${host.toLowerCase()}`))

/** Returns the host names, besides loopback, that the certificate of an agent at `address` needs. */
export function hostsOf(address: string): string[] {
  const host = parseAddress(address)?.host
  return host === undefined ? [] : [host]
}
