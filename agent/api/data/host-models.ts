import { buffer, json } from 'node:stream/consumers'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { identityOf } from '../../node/host/mounts/model-request.ts'
import type { ModelRequest, ModelResult } from '../../node/host/mounts/model-steps.ts'
import type { PathResolver } from '../../node/host/mounts/resolver.ts'
import { statusOf } from '../../node/host/mounts/statuses.ts'
import type { PathStatus } from '../../state/nodes/rows.ts'
import { mountRuleFor } from '../../state/storage/storages.ts'
import { UserSlots } from '../access/user-slots.ts'

export interface HostQuery {
  readonly user: string
  readonly path: string
  readonly model: ModelRequest
}

export interface HostAnswer {
  readonly node: string
  readonly status: PathStatus | 'unreachable'
  readonly model?: ModelResult | undefined
  readonly data?: Buffer | undefined
}

const peerPath = '/host-models'
const queryMs = 25_000

/** Examines models on the host paths of any node, under the container policy and with a user's UID. */
export class HostModels {
  readonly #cluster: Cluster
  readonly #paths: Pick<PathResolver, 'resolve'> | undefined
  readonly #slots = new UserSlots(2, 'reads of host paths in progress on one agent', 64)

  /** `paths` is absent if tasks have UIDs of their own, and the agent cannot switch to them. */
  constructor(cluster: Cluster, paths: Pick<PathResolver, 'resolve'> | undefined) {
    this.#cluster = cluster
    this.#paths = paths
  }

  /** Answers other agents with a line of JSON, followed by the data. */
  serve(): this {
    this.#cluster.peers.serve(peerPath, async (_from, request, response) => {
      const query = (await json(request)) as HostQuery
      // The policy or the user's UID may have just been changed.
      await this.#cluster.barrier()
      const { data, ...answer } = await this.#askHere(query)
      response.writeHead(200).write(`${JSON.stringify(answer)}\n`)
      response.end(data)
    })
    return this
  }

  /** Asks several nodes at once. Throws ProblemError `forbidden` or `limit_exceeded`. */
  async ask(nodes: readonly string[], query: HostQuery): Promise<HostAnswer[]> {
    mountRuleFor(this.#cluster.state(), query.user, query.path)
    const askOne = (node: string) =>
      node === this.#cluster.self.node ? this.#askHere(query) : this.#askThere(node, query)
    return this.#slots.run(query.user, () => Promise.all(nodes.map(askOne)))
  }

  async #askHere({ user, path, model }: HostQuery): Promise<HostAnswer> {
    const state = this.#cluster.state()
    const { node } = this.#cluster.self
    if (!this.#paths) return { node, status: 'needs_root' }
    const root = mountRuleFor(state, user, path).path
    const request = { root, path, model, user: await identityOf(state, user) }
    const signal = AbortSignal.timeout(queryMs)
    const [result] = await this.#paths.resolve([request], signal).catch((error: unknown) => {
      if (signal.aborted) return []
      throw error
    })
    if (!result) return { node, status: 'unresponsive' }
    return { node, status: statusOf(state, request, result), model: result.model, data: result.data }
  }

  async #askThere(node: string, query: HostQuery): Promise<HostAnswer> {
    const { peers } = this.#cluster
    const unreachable = { node, status: 'unreachable' } as const
    if (peers.liveness().get(node)?.liveness === 'unreachable') return unreachable
    const request = { method: 'POST', path: peerPath, timeoutMs: queryMs + 2000 } as const
    try {
      const { status, body } = await peers.request(node, { ...request, body: JSON.stringify(query) })
      const all = await buffer(body)
      if (status !== 200) return unreachable
      const end = all.indexOf('\n')
      return { ...(JSON.parse(all.toString('utf8', 0, end)) as HostAnswer), data: all.subarray(end + 1) }
    } catch {
      return unreachable
    }
  }
}
