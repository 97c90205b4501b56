import { mkdir, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { ProblemError } from '../../../contract/index.ts'
import type { Peers } from '../../cluster-interface/cluster.ts'
import { BlockSums, Damaged, fileReader } from '../../store/blobs/block-sums.ts'
import { digestFile } from '../../store/blobs/file-digest.ts'
import { priorityOf, type Transfers } from '../../store/blobs/transfer/transfers.ts'
import { Lane, whenAbsent } from '../../store/disk.ts'
import { unlessAborted } from '../../store/peer-io.ts'
import type { RunDatabase } from '../database.ts'

/** A copy has at least the batches up to `index`. */
interface Copy {
  readonly file: string
  readonly index: number
  readonly sums: BlockSums
}

const answerMs = 2000
const unusedMs = 3600_000

/** Serves a copy of the run database to other nodes. The copy stays on disk, so that either side can restart. */
export class CopySender {
  readonly #db: RunDatabase
  readonly #directory: string
  readonly #transfers: () => Transfers
  readonly #lane = new Lane()
  #preparing: Promise<Copy> | undefined
  #sending = 0
  #usedAt = performance.now()

  constructor(peers: Peers, db: RunDatabase, transfers: () => Transfers) {
    this.#db = db
    this.#directory = join(db.directory, 'outgoing')
    this.#transfers = transfers
    peers.serve('/tracking-copy', async (_from, request, response) => {
      this.#sending++
      try {
        await (request.method === 'POST' ? this.#offer(request, response) : this.#send(request, response))
      } finally {
        this.#sending--
        this.#usedAt = performance.now()
      }
    })
  }

  /** Returns the stored copy, if there is one. */
  async stored(): Promise<Copy | undefined> {
    const names = (await readdir(this.#directory).catch(whenAbsent)) ?? []
    const [name, index, sha256 = ''] = /^(\d+)-(\w{64})\.db$/m.exec(names.join('\n')) ?? []
    if (!name) return undefined
    const sums = BlockSums.decode(sha256, await readFile(join(this.#directory, 'sums')).catch(whenAbsent))
    if (!sums) await this.delete()
    return sums && { file: join(this.#directory, name), index: Number(index), sums }
  }

  /** Deletes the copy if it is not newer than a log index, or has been unused for an hour. */
  async sweep(index: number): Promise<void> {
    const copy = await this.stored()
    if (!copy || this.#sending || this.#lane.busy) return
    if (copy.index <= index || performance.now() - this.#usedAt > unusedMs) await this.delete()
  }

  delete(): Promise<void> {
    return rm(this.#directory, { recursive: true, force: true })
  }

  /** Answers with the block sums of a copy that is newer than the caller's database, or with 202 until it is ready. */
  async #offer({ headers }: IncomingMessage, response: ServerResponse): Promise<void> {
    this.#preparing ??= this.#lane
      .run(() => this.#prepare(Number(headers['x-after'])))
      .finally(() => (this.#preparing = undefined))
    const copy = await unlessAborted(this.#preparing, AbortSignal.timeout(answerMs))
    if (!copy || copy.index <= Number(headers['x-after'])) response.writeHead(202).end()
    else response.writeHead(200, { 'x-sha256': copy.sums.sha256 }).end(copy.sums.encoded)
  }

  async #prepare(after: number): Promise<Copy> {
    const stored = await this.stored()
    if (stored && stored.index > after) return stored
    const index = await this.#db.call('applied')
    if (index <= after || this.#db.isCorrupt)
      throw new ProblemError('conflict', 'This node has no newer run database.')
    await this.delete()
    return this.#db.withCopy(async (temporary) => {
      await using handle = await open(temporary)
      const sums = await digestFile(handle, Infinity)
      const file = join(this.#directory, `${index}-${sums.sha256}.db`)
      await mkdir(this.#directory, { recursive: true, mode: 0o700 })
      await writeFile(join(this.#directory, 'sums'), sums.encoded)
      await rename(temporary, file)
      return { file, index, sums }
    })
  }

  async #send(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const copy = await this.stored()
    if (!copy || copy.sums.sha256 !== request.headers['x-sha256'])
      throw new ProblemError('not_found', 'This copy of the run database no longer exists.')
    const { file, sums } = copy
    const start = Number(request.headers['x-start'])
    const transfers = this.#transfers()
    try {
      if (transfers.accepts(request)) {
        await using handle = await open(file)
        await transfers.send(request, response, { handle, start, end: sums.bytes, sums })
      } else {
        const blocks = sums.verified(fileReader(file, 'The copy of the run database'), start, sums.bytes)
        await pipeline(transfers.bandwidth.paced(priorityOf(request), blocks), response)
      }
    } catch (error) {
      // The receiver asks again after any failure.
      if (error instanceof Damaged) await this.delete()
      response.destroy()
    }
  }
}
