import { text as textOf } from 'node:stream/consumers'
import { type Actor, ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { AuthorityCommand } from '../state/nodes/commands.ts'
import { fingerprint, succeedCa } from './crypto/ca.ts'
import { sealEnvelope } from './crypto/envelope.ts'
import type { KeyRing } from './crypto/key-ring.ts'
import { caKeyContext } from '../state/nodes/sealed.ts'
import { theCluster } from '../state/state.ts'

type Rotate = Extract<AuthorityCommand, { type: 'authority.rotate' }>

interface Options {
  readonly cluster: Pick<Cluster, 'peers' | 'status' | 'state' | 'propose' | 'barrier'>
  readonly keys: Pick<KeyRing, 'current' | 'open'>
}

/**
 * Rotates the cluster's CA. The leader creates the new CA, cross-signs it with the old one, and activates it with one
 * command, so a crash leaves nothing behind. Each node then renews its certificate (see `Certificates`). The old CA is
 * dropped after the last renewal.
 */
export class CaRotation {
  readonly #options: Options

  constructor(options: Options) {
    this.#options = options
    options.cluster.peers.serve('/ca-rotation', async (_from, _request, response) => {
      response.end(JSON.stringify(await this.#prepare()))
    })
  }

  async rotate(actor: Actor): Promise<void> {
    const { cluster } = this.#options
    await cluster.barrier()
    await cluster.propose(await this.#prepared(), actor)
  }

  /** Stops trusting the old CA, even if nodes still use its certificates. */
  async finish(actor: Actor): Promise<void> {
    await this.#options.cluster.propose({ type: 'authority.finish' }, actor)
  }

  async #prepared(): Promise<Rotate> {
    const { cluster } = this.#options
    const { leader, isLeader } = cluster.status()
    if (isLeader) return this.#prepare()
    if (!leader) throw new ProblemError('no_leader')
    const request = { method: 'POST', path: '/ca-rotation', timeoutMs: 10_000 } as const
    return JSON.parse(await textOf((await cluster.peers.request(leader, request)).body)) as Rotate
  }

  async #prepare(): Promise<Rotate> {
    const { cluster, keys } = this.#options
    const row = cluster.state().cluster.get(theCluster)
    const clusterKey = keys.current()
    if (!row || !clusterKey || !cluster.status().isLeader)
      throw new ProblemError('no_leader', 'This agent has no cluster key, or is no longer the leader.')
    const context = caKeyContext(row.id)
    const { ca, link } = await succeedCa({ cert: row.ca, key: keys.open(row.sealed_ca_key, context) })
    return {
      type: 'authority.rotate',
      from: fingerprint(row.ca),
      ca: ca.cert,
      sealed_ca_key: sealEnvelope(clusterKey, ca.key, context),
      link,
    }
  }
}
