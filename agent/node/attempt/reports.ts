import { setTimeout as delay } from 'node:timers/promises'
import type { Logger } from 'pino'
import { retryDelay } from '../../../contract/api/retry-delay.ts'
import { isFinal, ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { TaskReport } from '../../state/commands.ts'
import type { TaskRow } from '../../state/state.ts'
import { isRefusal, ReportBatcher } from './report-batcher.ts'

/**
 * The result of a report. It is refused if there is a newer attempt, the task has finished, or the workload was
 * deleted.
 */
export type Reported = 'applied' | 'refused'

/** Sends task reports to the cluster, retrying until they are applied or refused. */
export class Reports {
  readonly #cluster: Pick<Cluster, 'self' | 'state' | 'propose' | 'onStatus'>
  readonly #together: ReportBatcher
  readonly #log: Pick<Logger, 'warn' | 'info'>
  /** The initial and the maximum delay between retries, in ms. */
  readonly #pause: { readonly first: number; readonly longest: number }

  constructor(
    cluster: Pick<Cluster, 'self' | 'state' | 'propose' | 'onStatus'>,
    log: Pick<Logger, 'warn' | 'info'>,
    pause = { first: 200, longest: 5000 },
  ) {
    this.#cluster = cluster
    this.#together = new ReportBatcher(cluster)
    this.#log = log
    this.#pause = pause
  }

  /** The task's row while it is this attempt, on this node, and not final. */
  current(task: string, attempt: number): TaskRow | undefined {
    const row = this.#cluster.state().tasks.get(task)
    const ours = row?.attempt === attempt && row.node === this.#cluster.self.node && !isFinal(row.state)
    return ours ? row : undefined
  }

  /** Retries until the report is applied or refused. Reports are idempotent. */
  async send(report: TaskReport, signal: AbortSignal): Promise<Reported> {
    for (let retries = 0; ; retries++) {
      signal.throwIfAborted()
      try {
        // The node ID may have changed in a cluster recovery since the report was written.
        await this.#together.propose({ ...report, node: this.#cluster.self.node })
        return 'applied'
      } catch (error) {
        if (isRefusal(error)) {
          this.#log.info({ task: report.task, attempt: report.attempt, code: error.code }, 'report refused')
          return 'refused'
        }
        if (!(error instanceof ProblemError) || error.code === 'internal')
          this.#log.warn({ err: error, task: report.task }, 'failed to send a task report; retrying')
      }
      await this.#leaderOr(retryDelay(retries, this.#pause), signal)
    }
  }

  /** Waits for `ms`, or until there is a new leader. */
  async #leaderOr(ms: number, signal: AbortSignal): Promise<void> {
    const woken = new AbortController()
    const unsubscribe = this.#cluster.onStatus((status) => {
      if (status.leader !== null) woken.abort()
    })
    try {
      await delay(ms, undefined, { signal: AbortSignal.any([signal, woken.signal]) })
    } catch {
      signal.throwIfAborted()
    } finally {
      unsubscribe()
    }
  }
}
