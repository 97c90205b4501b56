import type { IncomingMessage, ServerResponse } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { z } from 'zod'
import { ProblemError } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import type { Log } from '../daemon/log.ts'
import { system } from '../state/commands.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { period } from '../time/time-scale.ts'
import { type Chore, startChore } from '../cluster-interface/leader-chore.ts'

const DigestRequest = z.object({ index: z.int().min(0) })
const Answer = z.object({ digest: z.number().nullable() })
const Order = z.object({ right: z.array(z.string()).min(1).max(1000) })
const waitMs = 2_000

export interface ReplicaCheckOptions {
  readonly cluster: Cluster
  /** Returns this replica's digest at an applied index, or undefined if it is no longer retained. */
  readonly digestAt: (index: number) => number | undefined
  /** Transfers leadership to a voter among these nodes. Returns false if there is none. */
  readonly handOver: (nodes: readonly string[]) => Promise<boolean>
  /** Rebuilds this replica from one of these nodes. */
  readonly rebuild: (right: readonly string[]) => Promise<void>
  readonly log: Log<'info' | 'warn' | 'error'>
  readonly everyMs?: number
}

export interface Verdict {
  readonly right: readonly string[]
  readonly wrong: readonly string[]
  /** Whether no digest has a majority, in which case some nodes in `wrong` may be correct. */
  readonly undecided: boolean
}

/**
 * Splits the nodes by whether their digest matches the majority. Without a majority, `self` is assumed to be correct.
 */
export function verdictOf(digests: ReadonlyMap<string, number>, self: string): Verdict {
  const counts = new Map<number, number>()
  for (const digest of digests.values()) counts.set(digest, (counts.get(digest) ?? 0) + 1)
  const [most = 0, count = 0] = [...counts].toSorted((a, b) => b[1] - a[1])[0] ?? []
  const undecided = count * 2 <= digests.size
  const standard = undecided ? digests.get(self) : most
  const nodes = [...digests.keys()].toSorted()
  const isRight = (node: string) => digests.get(node) === standard
  return { right: nodes.filter(isRight), wrong: nodes.filter((node) => !isRight(node)), undecided }
}

/**
 * Detects diverged replicas. Every few seconds the leader compares all digests at one index. A replica that differs
 * from the majority is reported in an event and rebuilds its state from a correct one. Only findings are written to the
 * log.
 */
export class ReplicaCheck {
  readonly #options: ReplicaCheckOptions
  readonly #chore: Chore
  #rebuilding = false

  constructor(options: ReplicaCheckOptions) {
    this.#options = options
    const { cluster, log, everyMs = period(10_000) } = options
    const { peers } = cluster
    peers.serve('/state-digest', (_from, request, response) => this.#answer(request, response))
    peers.serve('/state-rebuild', (from, request, response) => this.#obey(from, request, response))
    this.#chore = startChore(cluster, log, {
      everyMs,
      failure: 'failed to compare replicas',
      work: async () => this.#judge(verdictOf(await this.#ask(), cluster.self.node)),
    })
  }

  stop(): void {
    this.#chore.stop()
  }

  /** Compares the replicas once, on the leader. Never throws. */
  check(): Promise<void> {
    return this.#chore.reconcile()
  }

  async #ask(): Promise<Map<string, number>> {
    const { cluster, digestAt } = this.#options
    const index = cluster.status().applied
    const own = digestAt(index)
    const digests = new Map<string, number>()
    if (own === undefined) return digests
    digests.set(cluster.self.node, own)
    const others = [...cluster.state().nodes.keys()].filter((node) => node !== cluster.self.node)
    const body = JSON.stringify({ index })
    await Promise.all(
      others.map(async (node) => {
        const response = cluster.peers.request(node, { method: 'POST', path: '/state-digest', body })
        // Unreachable nodes are checked in the next round.
        const answer = await response
          .then(async (it) => Answer.parse(await json(it.body)))
          .catch(() => undefined)
        if (answer && answer.digest !== null) digests.set(node, answer.digest)
      }),
    )
    return digests
  }

  async #judge({ right, wrong, undecided }: Verdict): Promise<void> {
    const { cluster, log } = this.#options
    for (const node of right) await this.#note(node, false, message('replica.equal'))
    if (!wrong.length) return
    if (undecided) {
      log.error({ right, wrong }, 'replicas have diverged, and there is no majority')
      for (const node of wrong) await this.#note(node, true, message('replica.undecided'))
      return
    }
    log.error({ right, wrong }, 'replicas have diverged from the majority and will rebuild their state')
    for (const node of wrong) await this.#note(node, true, message('replica.rebuilding'))
    const self = cluster.self.node
    // The new leader will detect the divergence again.
    if (wrong.includes(self) && (await this.#options.handOver(right))) return
    for (const node of wrong) await (node === self ? this.#rebuild(right) : this.#order(node, right))
  }

  /** Records whether a replica differs, if that has changed. */
  async #note(node: string, differs: boolean, text: Message): Promise<void> {
    const { cluster } = this.#options
    const row = cluster.state().nodes.get(node)
    if (!row || differs === Boolean(row.state_differs)) return
    await cluster.propose({ type: 'node.replica', node, differs, text }, system)
  }

  async #order(node: string, right: readonly string[]): Promise<void> {
    const { cluster, log } = this.#options
    const body = JSON.stringify({ right })
    await cluster.peers
      .request(node, { method: 'POST', path: '/state-rebuild', body })
      .then(({ body: answer }) => answer.resume())
      .catch((error: unknown) =>
        log.warn({ err: error, node }, 'failed to ask a replica to rebuild its state'),
      )
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { cluster, digestAt } = this.#options
    const { index } = DigestRequest.parse(await json(request))
    for (const until = performance.now() + waitMs; cluster.status().applied < index; await delay(20))
      if (performance.now() > until) throw new ProblemError('busy', 'This replica has not caught up yet.')
    response.setHeader('content-type', 'application/json')
    response.end(JSON.stringify({ digest: digestAt(index) ?? null } satisfies z.input<typeof Answer>))
  }

  async #obey(from: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (from !== this.#options.cluster.status().leader)
      throw new ProblemError('forbidden', 'Permission denied: only the leader can request a rebuild.')
    const { right } = Order.parse(await json(request))
    response.writeHead(202).end()
    void this.#rebuild(right)
  }

  async #rebuild(right: readonly string[]): Promise<void> {
    const { log, rebuild } = this.#options
    if (this.#rebuilding) return
    this.#rebuilding = true
    try {
      log.error({ right }, 'this replica has diverged from the majority; rebuilding its state')
      await rebuild(right)
    } catch (error) {
      log.warn({ err: error }, 'failed to rebuild the state; will retry after the next replica check')
    } finally {
      this.#rebuilding = false
    }
  }
}
