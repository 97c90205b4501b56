import type { Cluster } from '../cluster-interface/cluster.ts'
import { callsKey, plusCalls } from '../kinds/endpoint/rules/calls.ts'
import type { Calls } from '../state/state.ts'

const batchRows = 500

/** Sums up a gateway's requests in memory, and records them in the state exactly once. */
export class CallRecorder {
  readonly #cluster: Cluster
  readonly #pending = new Map<string, Calls>()
  /** A batch whose outcome is unknown. It is proposed again unchanged, so that `apply` can recognize it. */
  #batch: { sequence: number; calls: Calls[] } | undefined
  #running = Promise.resolve()
  #next: Promise<void> | undefined

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  add(calls: Calls): void {
    const key = callsKey(calls)
    this.#pending.set(key, plusCalls(this.#pending.get(key), calls))
  }

  /** Records everything that was added before the call. Never rejects: after a failure, the next flush tries again. */
  flush(): Promise<void> {
    return (this.#next ??= this.#running.then(() => {
      this.#next = undefined
      return (this.#running = this.#record().catch(() => undefined))
    }))
  }

  async #record(): Promise<void> {
    await this.#propose()
    for (let left = this.#pending.size; left > 0; left -= batchRows) {
      // After a restart, the local state may not have this node's last batch yet.
      await this.#cluster.barrier()
      const last = this.#cluster.state().callBatches.get(this.#cluster.self.node)?.sequence ?? 0
      const calls = [...this.#pending.values()].slice(0, batchRows)
      for (const row of calls) this.#pending.delete(callsKey(row))
      this.#batch = { sequence: last + 1, calls }
      await this.#propose()
    }
  }

  async #propose(): Promise<void> {
    if (!this.#batch) return
    const { node } = this.#cluster.self
    await this.#cluster.propose({ type: 'calls.record', node, ...this.#batch }, { kind: 'node', node })
    this.#batch = undefined
  }
}
