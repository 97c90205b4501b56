import type { Logger } from 'pino'
import { failedWith, passesByItself, type ProblemBody, ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { system } from '../../state/commands.ts'
import { forwardedBy } from '../../state/tracking/rules.ts'
import { pause } from '../../store/peer-io.ts'
import type { Replica } from '../replica.ts'
import type { Backlog } from './backlog.ts'
import { type Entry, merge, type Merged } from './batches.ts'

export interface ForwarderOptions {
  readonly cluster: Cluster
  readonly replica: Pick<Replica, 'isBehind' | 'readable' | 'outcomesOf'>
  readonly backlog: Backlog
  readonly isAwaited: (sequence: number) => boolean
  /** Gets the problem of each forwarded write, or null if it succeeded. */
  readonly onOutcome: (write: Merged, problem: ProblemBody | null) => void
  readonly log: Logger
}

/** Points that no client waits for are collected for this long, so that they share an entry of the Raft log. */
const collectMs = 50
const retryMs = 200
/** A batch normally takes milliseconds. After this long, clients stop waiting for the cluster. */
export const stallMs = 1000

/** `conflict` means that an earlier proposal has arrived after all. */
const isTemporary = (error: unknown): boolean => passesByItself(error) || failedWith(error, 'conflict')

/** Sends a backlog to the leader, once and in order. The state records how far each node has come. */
export class Forwarder {
  readonly #options: ForwarderOptions
  readonly #stopped = new AbortController()
  #progress = Promise.withResolvers<void>()
  /** When the current batch was first tried under a leader. */
  #triedSince: number | undefined
  #running: Promise<void> | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(options: ForwarderOptions) {
    this.#options = options
    this.soon()
  }

  /** Whether there is no leader, or it has not accepted the current batch within `ms`. */
  isStalled(ms = stallMs): boolean {
    const since = this.#triedSince ?? Infinity
    return this.#options.cluster.status().leader === null || performance.now() - since > ms
  }

  /** Whether an entry has come back to this agent's run database. */
  has(sequence: number): boolean {
    return this.#options.backlog.removed >= sequence
  }

  /** Forwards the backlog after a moment. */
  soon(): void {
    if (!this.#options.backlog.isEmpty) this.#timer ??= setTimeout(() => this.#start(), collectMs).unref()
  }

  /** Waits until an entry has been forwarded, forwarding stalls, or `ms` have passed. */
  async reach(sequence: number, ms = Infinity): Promise<'reached' | 'stalled' | 'behind'> {
    for (const deadline = performance.now() + ms; !this.has(sequence);) {
      this.#start()
      // A database that is behind cannot preview the entry, so waiting is the only way to read it.
      const timeoutMs = this.#options.replica.isBehind ? 15 * stallMs : stallMs
      if (this.isStalled(timeoutMs) || this.#stopped.signal.aborted) return 'stalled'
      if (performance.now() > deadline) return 'behind'
      await Promise.race([this.#progress.promise, pause(retryMs)])
    }
    return 'reached'
  }

  /** Returns at once, because a proposal can take seconds. The next agent continues from the state. */
  stop(): void {
    this.#stopped.abort()
    clearTimeout(this.#timer)
  }

  #start(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (this.#stopped.signal.aborted) return
    this.#running ??= this.#forwardThrough(this.#options.backlog.last).then(() => {
      this.#running = undefined
      this.#announce()
      this.soon()
    })
  }

  async #forwardThrough(sequence: number): Promise<void> {
    const { cluster, log } = this.#options
    const { signal } = this.#stopped
    while (!this.has(sequence) && !signal.aborted) {
      const hasLeader = cluster.status().leader !== null
      this.#triedSince = hasLeader ? (this.#triedSince ?? performance.now()) : undefined
      try {
        if (hasLeader) await this.#forwardBatch()
        else await pause(retryMs, signal)
      } catch (err) {
        const isExpected = isTemporary(err) || signal.aborted
        if (!isExpected) log.warn({ err }, 'failed to forward spooled run data; retrying')
        await pause(isExpected ? retryMs : 5000, signal)
      }
    }
  }

  async #forwardBatch(): Promise<void> {
    const { cluster, replica, backlog } = this.#options
    const { last } = backlog
    const entries = await backlog.after(backlog.removed)
    const forwarded = () => forwardedBy(cluster.state(), cluster.self.node)
    const after = forwarded()
    // After a restart or a timeout, the cluster may have some of the entries already.
    const unsent = entries.filter(({ sequence }) => sequence > after)
    if (unsent.length) await this.#propose(unsent, after)
    const through = forwarded()
    await replica.readable()
    this.#stopped.signal.throwIfAborted()
    const sent = entries.filter(({ sequence }) => sequence <= through)
    // The repair of a damaged file can lose entries.
    await backlog.remove(sent, entries.length ? (sent.at(-1)?.sequence ?? backlog.removed) : last)
    this.#triedSince = undefined
    this.#announce()
  }

  async #propose(entries: readonly Entry[], after: number): Promise<void> {
    const { cluster, replica, isAwaited, onOutcome } = this.#options
    const merged = merge(entries, isAwaited)
    const writes = merged.map(({ write }) => write)
    const spool = { node: cluster.self.node, after, through: entries.at(-1)?.sequence ?? after }
    const bytes = Buffer.byteLength(JSON.stringify(writes))
    try {
      const { index } = await cluster.propose({ type: 'tracking.append', writes, bytes, spool }, system)
      const outcomes = await replica.outcomesOf(index)
      outcomes?.forEach((problem, at) => onOutcome(merged[at] as Merged, problem))
    } catch (error) {
      if (!(error instanceof ProblemError) || isTemporary(error)) throw error
      // An entry that the cluster can never take must not hold up the others. Halving the batch finds it.
      if (entries.length > 1) return this.#propose(entries.slice(0, entries.length >> 1), after)
      this.#options.log.error({ err: error }, 'the cluster has refused a spooled write; skipping it')
      await cluster.propose({ type: 'tracking.append', writes: [], bytes: 0, spool }, system)
      onOutcome(merged[0] as Merged, error.toProblem())
    }
  }

  #announce(): void {
    this.#progress.resolve()
    this.#progress = Promise.withResolvers()
  }
}
