import type { z } from 'zod'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { readWhole } from '../../peers/exchange.ts'

/** A question that each agent answers about its own host. */
export class NodeQuestion<Q, A> {
  readonly #cluster: Cluster
  readonly #path: string
  readonly #answer: (question: Q) => Promise<A>

  constructor(cluster: Cluster, path: string, shape: z.ZodType<Q>, answer: (question: Q) => Promise<A>) {
    this.#cluster = cluster
    this.#path = path
    this.#answer = answer
    cluster.peers.serve(path, async (_from, request, response) => {
      const question = shape.parse(JSON.parse(await readWhole(request, 65_536)))
      response.end(JSON.stringify(await answer(question)))
    })
  }

  /** Returns undefined if the node fails or does not answer in time. */
  async ask(node: string, question: Q, timeoutMs: number): Promise<A | undefined> {
    try {
      if (node === this.#cluster.self.node) return await this.#answer(question)
      const request = { method: 'POST', path: this.#path, body: JSON.stringify(question), timeoutMs } as const
      const { body } = await this.#cluster.peers.request(node, request)
      return JSON.parse(await readWhole(body, 1024 ** 2)) as A
    } catch {
      return undefined
    }
  }
}
