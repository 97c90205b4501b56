import { buffer } from 'node:stream/consumers'
import { ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { KeyRing } from './crypto/key-ring.ts'

const keyBytes = 32
/** Each failed rotation leaves one unused key. */
const mostKeys = 100

/**
 * Sends cluster keys over mutual TLS: to a learner before its promotion, and to all voters during a rotation. Only the
 * leader may send them, and the receiver writes them to disk before it responds.
 */
export class KeyHandover {
  readonly #cluster: Pick<Cluster, 'peers' | 'status'>
  readonly #keys: KeyRing

  constructor(cluster: Pick<Cluster, 'peers' | 'status'>, keys: KeyRing) {
    this.#cluster = cluster
    this.#keys = keys
    cluster.peers.serve('/cluster-key', async (from, request, response) => {
      if (from !== cluster.status().leader)
        throw new ProblemError(
          'forbidden',
          'Permission denied: only the leader can distribute the cluster key.',
        )
      const received = await buffer(request)
      const count = received.length / keyBytes
      if (!Number.isInteger(count) || count < 1 || count > mostKeys)
        throw new ProblemError('invalid_request', `The cluster key must be ${keyBytes} bytes long.`)
      await keys.keep(
        Array.from({ length: count }, (_, at) => received.subarray(at * keyBytes, (at + 1) * keyBytes)),
      )
      response.writeHead(204).end()
    })
  }

  async give(node: string): Promise<void> {
    if (!this.#keys.current())
      throw new ProblemError('no_leader', 'The leader has no cluster key to distribute.')
    const body = Buffer.concat(this.#keys.all())
    const answer = await this.#cluster.peers.request(node, { method: 'PUT', path: '/cluster-key', body })
    answer.body.resume()
  }
}
