import { hash, randomUUID } from 'node:crypto'
import { mkdir, readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { passesByItself, ProblemError } from '../../../contract/index.ts'
import type { Log } from '../../daemon/log.ts'
import type { AuditNote } from '../../state/audit/commands.ts'
import { writeWhole } from '../../store/disk.ts'
import { every } from '../../time/every.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'

type Proposer = Pick<Cluster, 'self' | 'status' | 'propose'>

/** The limit is per actor, so that no user can lock the others out. */
const mostRecords = 5000
const batchSize = 100
/** How long a user waits for a leader that may just have failed, in ms. */
const patienceMs = 3000

/**
 * Writes audit records to the log, or without a leader to this node's disk, from where they are forwarded in order. A
 * record whose outcome is unknown is sent again, so it can appear twice.
 */
export class AuditBacklog {
  readonly #cluster: Proposer
  readonly #directory: string
  readonly #files: string[]
  readonly #stopTimer: () => void
  #forwarding: Promise<void> | undefined

  private constructor(cluster: Proposer, directory: string, files: string[], log: Log) {
    this.#cluster = cluster
    this.#directory = directory
    this.#files = files
    this.#stopTimer = every(1000, () => {
      this.#forwarding ??= this.#forward()
        .catch((err: unknown) => log.warn({ err }, 'failed to forward audit records; retrying'))
        .finally(() => (this.#forwarding = undefined))
    })
  }

  static async open(cluster: Proposer, directory: string, log: Log): Promise<AuditBacklog> {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const files = (await readdir(directory)).filter((name) => name.endsWith('.json'))
    return new AuditBacklog(cluster, directory, files.sort(), log)
  }

  /** Resolves when the record is durable. Throws ProblemError `limit_exceeded` or `disk_low` if it cannot be stored. */
  async record(note: AuditNote): Promise<void> {
    try {
      if (this.#hasLeader()) return await this.#propose([note], { timeoutMs: patienceMs })
    } catch (error) {
      if (!passesByItself(error)) throw error
    }
    const suffix = `-${hash('sha256', note.actor).slice(0, 16)}.json`
    if (this.#files.filter((name) => name.endsWith(suffix)).length >= mostRecords)
      throw new ProblemError(
        'limit_exceeded',
        `${mostRecords} of your audit records are waiting for a leader.`,
        {
          hint: 'Restore the cluster first. `submarine cluster status` shows the missing nodes.',
        },
      )
    const name = `${Date.parse(note.at)}-${randomUUID()}${suffix}`
    await writeWhole(join(this.#directory, name), JSON.stringify(note))
    this.#files.push(name)
  }

  async stop(): Promise<void> {
    this.#stopTimer()
    await this.#forwarding
  }

  async #forward(): Promise<void> {
    if (!this.#files.length || !this.#hasLeader()) return
    const paths = this.#files.slice(0, batchSize).map((name) => join(this.#directory, name))
    const read = async (path: string) => JSON.parse(await readFile(path, 'utf8')) as AuditNote
    await this.#propose(await Promise.all(paths.map(read)))
    this.#files.splice(0, paths.length)
    await Promise.all(paths.map((path) => rm(path)))
  }

  #hasLeader(): boolean {
    return this.#cluster.status().leader !== null
  }

  async #propose(notes: AuditNote[], options = {}): Promise<void> {
    const { node } = this.#cluster.self
    await this.#cluster.propose({ type: 'audit.note', notes }, { kind: 'node', node }, options)
  }
}
