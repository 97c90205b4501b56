import type { Readable } from 'node:stream'
import type { Logger } from 'pino'
import { holdsResources, ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { trackingOf } from '../state/tracking/rules.ts'
import type { Sender, State, TaskRow, TrackingWrite } from '../state/state.ts'
import { errorOf, type RunDatabase } from './database.ts'
import { Replica } from './replica.ts'
import type { Backlog } from './spool/backlog.ts'
import { batchBytes } from './spool/batches.ts'
import { Spool } from './spool/spool.ts'
import { DatabaseDamaged } from './sqlite/checksums.ts'
import type { RunBlob } from './sqlite/files.ts'
import type { ArgsOf, Operation, ResultOf } from './sqlite/operations.ts'
import { serversOf } from '../state/tasks/servers.ts'

interface Queued extends PromiseWithResolvers<void> {
  readonly write: TrackingWrite
  readonly bytes: number
}

/** These queries include the spooled writes. The others serve the leader's chores, which act only on committed data. */
const seesSpool = new Set<Operation>([
  ...(['searchTrainings', 'groupStatistics', 'changedSettings', 'tableKeys', 'tableRows'] as const),
  ...(['header', 'run', 'largeRun', 'search', 'keys', 'counts', 'file', 'files', 'children'] as const),
  ...(['history', 'series', 'workloadSeries', 'results', 'nestedRuns', 'mediaKeys', 'media'] as const),
  ...(['taskRuns', 'projectsAfterMove'] as const),
  ...(['wandbSearch', 'wandbRunsNamed', 'wandbRun', 'wandbRuns', 'wandbHistory', 'wandbFiles'] as const),
])

/** The cluster's runs, metric points and run files. It checks no permissions. */
export class TrackingStore {
  readonly replica: Replica
  readonly spool: Spool
  readonly #cluster: Cluster
  readonly #db: RunDatabase
  readonly #queue: Queued[] = []
  #isProposing = false

  constructor(cluster: Cluster, db: RunDatabase, backlog: Backlog, log: Logger) {
    this.#cluster = cluster
    this.#db = db
    this.replica = new Replica(cluster, db, log)
    this.spool = new Spool(cluster, db, this.replica, backlog, log)
  }

  /** Until the first write, background work leaves the database closed. */
  get isUsed(): boolean {
    return trackingOf(this.#cluster.state()).last > 0 || !this.spool.isEmpty
  }

  /** Returns the state in which to look up projects. */
  state(): State {
    return this.spool.state()
  }

  /** Whether an attempt's writes go to the spool. It must be running on this node, as far as this agent knows. */
  spools({ task, attempt }: Sender): boolean {
    const state = this.#cluster.state()
    const row = state.tasks.get(task)
    const isHere = row?.node === this.#cluster.self.node && row.attempt === attempt
    return isHere && holdsResources(row.state)
  }

  /** Reads data that is at least as new as this agent's state and spool. Throws ProblemError `busy` or `data_damaged`. */
  async read<K extends Operation>(name: K, ...args: ArgsOf<K>): Promise<ResultOf<K>> {
    const spooled = !this.spool.isEmpty && seesSpool.has(name) && (await this.spool.read([name, args]))
    if (spooled) return spooled.result as ResultOf<K>
    return this.#intact(async () => {
      const remote = await this.replica.readIfBehind([name, args])
      return remote ? (remote.result as ResultOf<K>) : this.#db.call(name, ...args)
    })
  }

  /**
   * Resolves when a write is committed and applied. Concurrent writes share one log entry. Throws the write's
   * ProblemError, or `no_leader`, `busy` or `outcome_unknown`.
   */
  write(write: TrackingWrite): Promise<void> {
    const queued = {
      write,
      bytes: Buffer.byteLength(JSON.stringify(write)),
      ...Promise.withResolvers<void>(),
    }
    this.#queue.push(queued)
    if (!this.#isProposing) void this.#proposeAll()
    return queued.promise
  }

  /** Returns the last values of a task's metrics, if it has any. Never rejects. */
  async resultsOf({ workload, id }: TaskRow): Promise<Record<string, number> | undefined> {
    const results = this.isUsed ? await this.read('results', workload, id).catch(() => ({})) : {}
    return Object.keys(results).length ? results : undefined
  }

  /** Yields one run file for each blob that is in use. */
  async *blobs(): AsyncGenerator<RunBlob> {
    for (let after = this.isUsed ? '' : undefined; after !== undefined;) {
      const files: RunBlob[] = await this.read('blobs', after)
      yield* files
      after = files.at(-1)?.sha256
    }
  }

  /** Whether the other nodes would lose runs without this node. */
  async dependsOn(node: string): Promise<boolean> {
    const state = this.#cluster.state()
    const isOther = (one: string) => one !== node && state.nodes.has(one)
    if (!this.isUsed || serversOf(state).size < 2 || !serversOf(state).has(node)) return false
    const saved = [...(await this.replica.syncAll())]
    return !saved.some(([one, index]) => isOther(one) && index >= trackingOf(state).trimmed)
  }

  /** Returns the database as a file, for a backup. */
  async export(): Promise<Readable | undefined> {
    if (!this.isUsed) return undefined
    return this.#intact(async (isRepeat) => {
      await this.replica.caughtUp(isRepeat ? 10 * 60_000 : undefined)
      return this.#db.export()
    })
  }

  /** Describes damage to this agent's database, its progress in catching up, and the spool's backlog. */
  warnings() {
    return [...this.#db.warnings(), ...this.replica.warnings(), ...this.spool.warnings()]
  }

  stop(): Promise<void> {
    this.spool.stop()
    return this.replica.stop()
  }

  /** Repeats a read that has met damage. The read must wait for the repair, or use another node. */
  async #intact<T>(read: (isRepeat: boolean) => Promise<T>): Promise<T> {
    for (let isRepeat = false; ; isRepeat = true) {
      try {
        return await read(isRepeat)
      } catch (cause) {
        if (!(cause instanceof DatabaseDamaged)) throw cause
        if (isRepeat)
          throw new ProblemError(
            'data_damaged',
            "This agent's run database is damaged, and is not repaired yet.",
            {
              hint: 'Start any stopped nodes, and try again. See /docs/admin/recovery in the console.',
              cause,
            },
          )
      }
    }
  }

  async #proposeAll(): Promise<void> {
    this.#isProposing = true
    while (this.#queue.length) {
      let total = 0
      const full = this.#queue.findIndex(({ bytes }) => (total += bytes) > batchBytes)
      const batch = this.#queue.splice(0, full < 0 ? Infinity : Math.max(full, 1))
      await this.#propose(batch).catch((error: unknown) => batch.forEach(({ reject }) => reject(error)))
    }
    this.#isProposing = false
  }

  async #propose(batch: readonly Queued[]): Promise<void> {
    const writes = batch.map(({ write }) => write)
    const bytes = batch.reduce((sum, one) => sum + one.bytes, 0)
    const { index } = await this.#cluster.propose(
      { type: 'tracking.append', writes, bytes },
      { kind: 'system' },
    )
    const outcomes = await this.replica.outcomesOf(index).catch((cause: unknown) => {
      throw new ProblemError('outcome_unknown', undefined, { cause })
    })
    if (!outcomes) throw new ProblemError('outcome_unknown')
    for (const [at, { resolve, reject }] of batch.entries())
      if (outcomes[at]) reject(errorOf(outcomes[at]))
      else resolve()
  }
}
