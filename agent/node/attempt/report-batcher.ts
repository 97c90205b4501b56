import { ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { Command, TaskReport } from '../../state/commands.ts'

interface Waiting {
  readonly report: TaskReport
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/** How long further reports are batched after one was sent. */
const gatherMs = 50
const mostAtOnce = 64

/** Transient errors. The same proposal can succeed later. */
const passing = new Set([
  'no_leader',
  'busy',
  'outcome_unknown',
  'rate_limited',
  'internal',
  'node_unreachable',
])
export const isRefusal = (error: unknown): error is ProblemError =>
  error instanceof ProblemError && !passing.has(error.code)

/** Proposes task reports: the first immediately, and those that follow soon after in one entry. */
export class ReportBatcher {
  readonly #cluster: Pick<Cluster, 'self' | 'propose'>
  readonly #waiting: Waiting[] = []
  #gathering = false

  constructor(cluster: Pick<Cluster, 'self' | 'propose'>) {
    this.#cluster = cluster
  }

  /** Resolves when the report was applied, and rejects as if it had been proposed alone. */
  async propose(report: TaskReport): Promise<void> {
    if (!this.#gathering) {
      this.#gather()
      await this.#put(report)
      return
    }
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiting.push({ report, resolve, reject })
    return promise
  }

  #gather(): void {
    this.#gathering = true
    setTimeout(() => {
      this.#gathering = false
      if (!this.#waiting.length) return
      this.#gather()
      void this.#send(this.#waiting.splice(0, mostAtOnce))
    }, gatherMs)
  }

  async #send(all: readonly Waiting[]): Promise<void> {
    const [first] = all
    if (all.length === 1 && first) return this.#alone(first)
    try {
      const codes = await this.#put({ type: 'task.reports', reports: all.map(({ report }) => report) })
      for (const [at, { resolve, reject }] of all.entries()) {
        const code = codes[at]
        if (code) reject(new ProblemError(code))
        else resolve()
      }
    } catch (error) {
      // One bad report fails the whole batch, so retry each one separately.
      if (isRefusal(error)) await Promise.all(all.map((one) => this.#alone(one)))
      else for (const { reject } of all) reject(error)
    }
  }

  #alone({ report, resolve, reject }: Waiting): Promise<void> {
    return this.#put(report).then(() => resolve(), reject)
  }

  #put<C extends Command>(command: C) {
    return this.#cluster.propose(command, { kind: 'node', node: this.#cluster.self.node })
  }
}
