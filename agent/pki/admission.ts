import { text } from 'node:stream/consumers'
import {
  type JoinReply,
  JoinReply as JoinReplySchema,
  JoinRequest,
  ProblemError,
} from '../../contract/index.ts'
import { currentOrigin, withOrigin } from '../cluster-interface/origin.ts'
import { Origin } from '../state/audit/origin.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { agentVersion, stateLevel } from '../daemon/version.ts'
import { system } from '../state/commands.ts'
import { theCluster } from '../state/state.ts'
import { supportsLevel } from '../state/nodes/upgrade.ts'

/** The CA operations that admission needs. */
export interface Signer {
  /** Throws ProblemError `invalid_request` if the request is not a valid PKCS#10 request. */
  check(request: string): Promise<void>
  /** Returns a signed member certificate (PEM). Requires the cluster key. */
  sign(request: string, of: { member: number; name: string; address: string }): Promise<string>
  readonly sha256Of: (secret: string) => string
}

/** Forwards the origin of a join request to the leader. */
const originHeader = 'submarine-origin'

/**
 * Admits hosts that have a valid join token. Any agent accepts the request. The leader, which has the cluster key,
 * consumes the token and signs the certificate.
 */
export class Admission {
  readonly #cluster: Cluster
  readonly #signer: Signer

  constructor(cluster: Cluster, signer: Signer) {
    this.#cluster = cluster
    this.#signer = signer
    cluster.peers.serve('/admit', async (_from, request, response) => {
      const origin = Origin.safeParse(JSON.parse(String(request.headers[originHeader] ?? '{}')))
      const joinRequest = JoinRequest.parse(JSON.parse(await text(request)))
      const reply = await withOrigin(origin.data ?? {}, () => this.#admitHere(joinRequest))
      response.setHeader('content-type', 'application/json')
      response.end(JSON.stringify(reply))
    })
  }

  async admit(request: JoinRequest): Promise<JoinReply> {
    const { leader, isLeader } = this.#cluster.status()
    if (isLeader) return this.#admitHere(request)
    if (!leader) throw new ProblemError('no_leader')
    // A leader of the previous release would admit the host.
    this.#checkLevel(request)
    const { body } = await this.#cluster.peers.request(leader, {
      method: 'POST',
      path: '/admit',
      headers: { [originHeader]: JSON.stringify(currentOrigin() ?? {}) },
      body: JSON.stringify(request),
      timeoutMs: 15_000,
    })
    return JoinReplySchema.parse(JSON.parse(await text(body)))
  }

  /** A new node may replay the leader's log from its start, which only the version that wrote it can do. */
  #checkLevel({ name, state_level = 0 }: JoinRequest): void {
    if (!supportsLevel(this.#cluster.state(), stateLevel))
      throw new ProblemError('conflict', `${name} cannot join while the cluster is being upgraded.`, {
        hint: 'Finish the upgrade first. See `submarine cluster upgrade status`.',
      })
    if (state_level !== stateLevel)
      throw new ProblemError(
        'unsupported',
        `${name} cannot join: it runs ${state_level < stateLevel ? 'an older' : 'a newer'} version than the cluster.`,
        {
          hint: `Install version ${agentVersion} on it, or add it with \`submarine cluster join\`.`,
        },
      )
  }

  async #admitHere(request: JoinRequest): Promise<JoinReply> {
    // Validate first, so that an invalid request does not consume the token.
    await this.#signer.check(request.request)
    const { name, address, tie_breaker } = request
    this.#checkLevel(request)
    const { member, node } = await this.#cluster.propose(
      {
        type: 'node.join',
        token_sha256: this.#signer.sha256Of(request.secret),
        name,
        address,
        state_level: stateLevel,
        ...(tie_breaker && { tie_breaker }),
      },
      system,
    )
    const certificate = await this.#signer.sign(request.request, { member, name, address })
    const { cluster, nodes } = this.#cluster.state()
    const row = cluster.get(theCluster)
    if (!row) throw new ProblemError('internal', 'The cluster record is missing from the state.')
    return {
      cluster: { id: row.id, name: row.name },
      member,
      node,
      certificate,
      ca: row.ca,
      ...(row.former_ca === undefined ? {} : { former_ca: row.former_ca }),
      peers: [...nodes.values()].map((peer) => ({ member: peer.member, address: peer.address })),
    }
  }
}
