import { text as textOf } from 'node:stream/consumers'
import { type Actor, failedWith, ProblemError } from '../../contract/index.ts'
import type { Log } from '../daemon/log.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { AuthorityCommand, Rewrapped } from '../state/nodes/commands.ts'
import { keyId, rewrap } from './crypto/envelope.ts'
import type { KeyRing } from './crypto/key-ring.ts'
import { newClusterKey } from './crypto/seal.ts'
import type { KeyHandover } from './key-handover.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { sealedDigest, sealedIn } from '../state/nodes/sealed.ts'
import { theCluster } from '../state/state.ts'

type Rotate = Extract<AuthorityCommand, { type: 'clusterKey.rotate' }>

interface Options {
  readonly cluster: Pick<Cluster, 'self' | 'peers' | 'status' | 'state' | 'propose' | 'barrier'>
  readonly keys: KeyRing
  readonly handover: Pick<KeyHandover, 'give'>
  /** Blocks promotions during `work`, so that a new voter cannot miss the new key. */
  readonly alone: <T>(work: () => Promise<T>) => Promise<T>
}

const attempts = 3
/** Allows time for every voter to write the key to disk. */
const prepareMs = 30_000

/**
 * Rotates the cluster key. All voters store the new key before one command rewraps everything. If the leader crashes in
 * between, only an unused key remains, and the rotation can be repeated.
 */
export class KeyRotation {
  readonly #options: Options

  constructor(options: Options) {
    this.#options = options
    options.cluster.peers.serve('/key-rotation', async (_from, _request, response) => {
      response.end(JSON.stringify(await this.#prepare()))
    })
  }

  async rotate(actor: Actor): Promise<void> {
    const { cluster } = this.#options
    for (let attempt = 1; ; attempt++) {
      await cluster.barrier()
      try {
        await cluster.propose(await this.#prepared(), actor)
        return
      } catch (error) {
        // A secret was changed concurrently.
        const again = failedWith(error, 'conflict') && attempt < attempts
        if (!again) throw error
      }
    }
  }

  async #prepared(): Promise<Rotate> {
    const { cluster } = this.#options
    const { leader, isLeader } = cluster.status()
    if (isLeader) return this.#prepare()
    if (!leader) throw new ProblemError('no_leader')
    const request = { method: 'POST', path: '/key-rotation', timeoutMs: prepareMs } as const
    return JSON.parse(await textOf((await cluster.peers.request(leader, request)).body)) as Rotate
  }

  /** On the leader, distributes a new key to all voters and returns the command that activates it. */
  #prepare(): Promise<Rotate> {
    const { keys, alone } = this.#options
    return alone(async () => {
      const old = keys.current()
      if (!old || !this.#options.cluster.status().isLeader)
        throw new ProblemError('no_leader', 'This agent has no cluster key, or is no longer the leader.')
      const key = newClusterKey()
      await keys.keep([key])
      await this.#handOver()
      return this.#command(old, key)
    })
  }

  async #handOver(): Promise<void> {
    const { cluster, handover } = this.#options
    const { voters, leaving } = cluster.status()
    for (const node of new Set([...voters, ...leaving].map(nodeIdOf))) {
      if (node === cluster.self.node) continue
      await handover.give(node).catch((cause: unknown) => {
        const name = cluster.state().nodes.get(node)?.name ?? node
        const why = cause instanceof Error ? cause.message : String(cause)
        throw new ProblemError('node_unreachable', `Voter ${name} did not receive the new key: ${why}`, {
          cause,
          hint: 'Nothing was changed. All voters must be running. Start that agent, or remove the node.',
        })
      })
    }
  }

  #command(old: Buffer, key: Buffer): Rotate {
    const { cluster, keys } = this.#options
    const state = cluster.state()
    const texts = [...sealedIn(state)].map(({ table, id, context, sealed }): Rewrapped => {
      try {
        return { table, id, from: sealedDigest(sealed), ...rewrap(old, key, sealed, context) }
      } catch (cause) {
        throw new ProblemError('conflict', `Cannot decrypt ${table} ${id} with the current cluster key.`, {
          cause,
          hint: 'The key that encrypted it is lost. Set it again or delete it, then rotate the key.',
        })
      }
    })
    const from = state.cluster.get(theCluster)?.key
    if (keys.current() !== old)
      throw new ProblemError('conflict', 'The cluster key was rotated by another request.')
    return { type: 'clusterKey.rotate', key: keyId(key), texts, ...(from === undefined ? {} : { from }) }
  }
}

/** Deletes retired cluster keys from disk as soon as the state marks them as retired. */
export function keepCurrent(cluster: Pick<Cluster, 'onApplied'>, keys: KeyRing, log: Log): void {
  const drop = () =>
    void keys
      .dropOld()
      .catch((err: unknown) => log.warn({ err }, 'failed to delete the old cluster key from disk'))
  drop()
  cluster.onApplied(({ changed, restored }) => {
    if (restored || changed.has('cluster')) drop()
  })
}
