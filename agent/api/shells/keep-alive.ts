import { holdsResources, isFinal, keepAliveGraceSeconds, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Command } from '../../state/commands.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import { discard } from '../../store/peer-io.ts'

const prefix = '/keep-alive/'
export const sweepSeconds = 5

/**
 * Stops interactive workloads whose client has gone, whether they are pending or running. The leader counts in memory,
 * so keep-alive requests cost no log entries, and a new leader starts every count again.
 */
export class KeepAlives {
  readonly #cluster: Cluster
  /** Sweeps since each workload's last request. Unlike a clock, this count does not advance while the leader stalls. */
  #missed = new Map<string, number>()
  readonly #timer = setInterval(() => void this.sweep(), sweepSeconds * 1000).unref()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    cluster.peers.serve(prefix, async (_from, request, response) => {
      this.#record((request.url ?? '').slice(prefix.length))
      response.writeHead(204).end()
    })
  }

  /** Tells the leader that a workload's client is still there. Throws ProblemError `no_leader` or `node_unreachable`. */
  async renew(id: string): Promise<void> {
    const { leader, isLeader } = this.#cluster.status()
    if (isLeader || leader === null) return this.#record(id)
    discard(await this.#cluster.peers.request(leader, { method: 'POST', path: prefix + id }))
  }

  /** Counts one period, and stops the workloads whose grace period is over. Never throws. */
  async sweep(): Promise<void> {
    if (!this.#cluster.status().isLeader) return this.#missed.clear()
    const state = this.#cluster.state()
    const rows = [...state.workloads.values()].filter(
      (row) => row.spec.interactive && !isFinal(row.state) && !row.stop_requested,
    )
    this.#missed = new Map(rows.map(({ id }) => [id, (this.#missed.get(id) ?? 0) + 1]))
    const commands = rows
      .filter(({ id }) => (this.#missed.get(id) ?? 0) * sweepSeconds > keepAliveGraceSeconds)
      .flatMap((row) => stopCommand(state, row) ?? [])
    // The next sweep repeats a command that fails.
    await Promise.allSettled(commands.map((command) => this.#cluster.propose(command, { kind: 'system' })))
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #record(id: string): void {
    if (!this.#cluster.status().isLeader) throw new ProblemError('no_leader')
    this.#missed.delete(id)
  }
}

/** A task that is on a node is evicted, because a plain stop would lose the reason. */
function stopCommand(state: State, { id, tasks }: WorkloadRow): Command | undefined {
  const reason = { code: 'abandoned', text: message('end.abandoned', { seconds: keepAliveGraceSeconds }) }
  const task = state.tasks.get(tasks[0] ?? '')
  if (!task || !holdsResources(task.state)) return { type: 'workload.stop', id, reason }
  if (task.evict && task.evict.then !== 'queue') return undefined
  return { type: 'workload.evict', id, tasks, eviction: { cause: 'idle', reason, then: 'stop' } }
}
