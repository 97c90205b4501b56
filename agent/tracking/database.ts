import { randomUUID } from 'node:crypto'
import { createWriteStream, existsSync } from 'node:fs'
import { link, mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { Worker } from 'node:worker_threads'
import pLimit from 'p-limit'
import { type ProblemBody, ProblemError } from '../../contract/api/problem.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { message } from '../../contract/messages/cluster.ts'
import { shippedFiles } from '../daemon/shipped-files.ts'
import type { TrackingBatchRow } from '../state/tracking/rows.ts'
import { syncFolder, whenAbsent, writeWhole } from '../store/disk.ts'
import type { Space } from '../store/store.ts'
import { Segments } from './catch-up/segments.ts'
import { DatabaseDamaged } from './sqlite/checksums.ts'
import type { ArgsOf, failureOf, Operation, ResultOf } from './sqlite/operations.ts'

export const errorOf = ({ code, detail, hint }: ProblemBody) => new ProblemError(code, detail, { hint })

/** These use the writer's thread. The others can be slow, and must not delay writes. */
const quick = new Set<Operation>([
  'apply',
  'applySegment',
  'applied',
  'preview',
  'skipTo',
  'resetHolders',
  'sync',
  'header',
  'run',
  'file',
  'results',
  'countWorkloadRuns',
  'usage',
  'hasRuns',
  'taskRuns',
  'awaitedTasks',
])

/** Each slow query gets a thread of its own, up to this number, so that it does not delay other users' queries. */
const mostReaders = 16

/** One agent's copy of all runs. */
export interface RunDatabase {
  /** Whether damage was found since the last `replace` or `salvage`. Calls that meet it throw DatabaseDamaged. */
  readonly isCorrupt: boolean
  /** Is called when a call meets damage. */
  onDamage: () => void
  readonly directory: string
  readonly bytesAtStart: number
  readonly segments: Pick<Segments, 'isEmpty' | 'follow' | 'after' | 'sweep'>
  call<K extends Operation>(name: K, ...args: ArgsOf<K>): Promise<ResultOf<K>>
  /** Returns a consistent and verified copy as an SQLite file. */
  export(): Promise<Readable>
  /** Like `export`, but passes the path of a temporary file, which `use` may move. */
  withCopy<T>(use: (file: string) => Promise<T>): Promise<T>
  replace(content: AsyncIterable<Uint8Array>): Promise<void>
  /** Like `replace`, but moves a flushed file that is on the same file system. */
  adopt(file: string): Promise<void>
  /** Throws ProblemError `disk_low` unless this many more bytes can be stored. */
  checkSpace(bytes?: number): void
  /** Reads the whole database on a thread of its own. */
  verify(): Promise<void>
  /** Continues with the intact rows. `batches` are those that the state has retained, after the index `trimmed`. */
  salvage(trimmed: number, batches: readonly TrackingBatchRow[]): Promise<void>
  /** Describes current damage and the last salvage, for the cluster's status. */
  warnings(): Message[]
}

/** Stores runs in `tracking/runs.db` of a data directory. Threads start on first use. */
export class DiskDatabase implements RunDatabase {
  onDamage: () => void = () => undefined
  bytesAtStart = 0
  readonly directory: string
  readonly segments: Segments
  /** The first sign of damage. */
  #damage: string | undefined
  /** The number of runs that lost data in the last salvage. */
  #incomplete = 0
  readonly #file: string
  readonly #space: Space | undefined
  #writer: Thread | undefined
  #readers: Thread[] = []
  readonly #reading = pLimit(mostReaders)
  #isOpen = true
  readonly #scans = new Set<Promise<unknown>>()

  private constructor(directory: string, space: Space | undefined) {
    this.directory = directory
    this.#file = join(directory, 'runs.db')
    this.#space = space
    this.segments = new Segments(join(directory, 'segments'), space)
  }

  static async open(data: string, space?: Space): Promise<DiskDatabase> {
    const directory = join(data, 'tracking')
    await mkdir(directory, { recursive: true, mode: 0o700 })
    for (const name of await readdir(directory)) if (name.includes('.tmp')) await rm(join(directory, name))
    const db = new DiskDatabase(directory, space)
    const ids = await readFile(join(db.#aside, 'runs.txt'), 'utf8').catch(whenAbsent)
    db.#incomplete = ids?.match(/\n/g)?.length ?? 0
    db.bytesAtStart = (await stat(db.#file).catch(whenAbsent))?.size ?? 0
    await db.segments.load()
    return db
  }

  get isCorrupt(): boolean {
    return this.#damage !== undefined
  }

  warnings(): Message[] {
    if (this.#damage) return [message('warning.runs_damaged', { path: this.#file, cause: this.#damage })]
    return existsSync(this.#aside)
      ? [message('warning.runs_salvaged', { path: this.#aside, count: this.#incomplete })]
      : []
  }

  async verify(): Promise<void> {
    await this.call('applied')
    await this.#callOnce(this.#file, 'verify')
  }

  async salvage(trimmed: number, batches: readonly TrackingBatchRow[]): Promise<void> {
    const copy = this.#temporary()
    this.checkSpace(2 * (await stat(this.#file)).size)
    try {
      await this.#closeAll()
      const ids = await this.#callOnce(copy, 'salvage', this.#file, trimmed, batches)
      await mkdir(this.#aside, { recursive: true, mode: 0o700 })
      await link(this.#file, join(this.#aside, `runs-${Date.now()}.db`))
      await writeWhole(join(this.#aside, 'runs.txt'), ids.map((id) => `${id}\n`).join(''))
      this.#incomplete = ids.length
      await this.#install(copy)
    } finally {
      this.#isOpen = true
      await rm(copy, { force: true })
    }
  }

  async call<K extends Operation>(name: K, ...args: ArgsOf<K>): Promise<ResultOf<K>> {
    const result = quick.has(name)
      ? this.#callOn(name, args, () => this.#liveWriter())
      : this.#reading(() => this.#callOn(name, args, () => this.#idleReader()))
    return (await result) as ResultOf<K>
  }

  checkSpace(bytes?: number): void {
    this.#space?.check(0.5, bytes)
  }

  export(): Promise<Readable> {
    return this.withCopy(async (file) => (await open(file)).createReadStream())
  }

  async withCopy<T>(use: (file: string) => Promise<T>): Promise<T> {
    await this.call('applied')
    this.checkSpace((await stat(this.#file)).size)
    const copy = this.#temporary()
    try {
      await this.#callOnce(this.#file, 'exportTo', copy)
      return await use(copy)
    } finally {
      await rm(copy, { force: true })
    }
  }

  async replace(content: AsyncIterable<Uint8Array>): Promise<void> {
    const copy = this.#temporary()
    const space = this.#space
    const checked = async function* () {
      for await (const chunk of content) {
        space?.check(0.5, chunk.length)
        yield chunk
      }
    }
    try {
      await pipeline(checked, createWriteStream(copy, { mode: 0o600, flush: true }))
      await this.adopt(copy)
    } finally {
      await rm(copy, { force: true })
    }
  }

  async adopt(file: string): Promise<void> {
    try {
      await this.#closeAll()
      await this.#install(file)
    } finally {
      this.#isOpen = true
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#closeThreads(), this.segments.close()])
  }

  async #closeThreads(): Promise<void> {
    this.#isOpen = false
    await Promise.all(this.#readers.map((thread) => thread.close()))
    await this.#writer?.close()
  }

  async #callOn(name: Operation, args: unknown[], thread: () => Thread): Promise<unknown> {
    if (!this.#isOpen) throw new ProblemError('busy', "This agent's run database is restarting.")
    return this.#resultOf(await thread().call(name, args))
  }

  #liveWriter(): Thread {
    return this.#writer?.isAlive ? this.#writer : (this.#writer = new Thread(this.#file, false))
  }

  #idleReader(): Thread {
    this.#readers = this.#readers.filter(({ isAlive }) => isAlive)
    const reader = this.#readers.find(({ isIdle }) => isIdle) ?? new Thread(this.#file, true)
    if (!this.#readers.includes(reader)) this.#readers.push(reader)
    return reader
  }

  /** The directory for damaged files. */
  get #aside(): string {
    return join(this.directory, 'damaged')
  }

  /** The writer closes last, which moves the write-ahead log into the file. */
  async #closeAll(): Promise<void> {
    this.#isOpen = false
    while (this.#scans.size) await Promise.allSettled(this.#scans)
    await this.#closeThreads()
  }

  async #install(copy: string): Promise<void> {
    // The old write-ahead log must never meet the new file, not even after a power failure.
    for (const suffix of ['-wal', '-shm']) await rm(this.#file + suffix, { force: true })
    await syncFolder(this.directory)
    await rename(copy, this.#file)
    await syncFolder(this.directory)
    this.#damage = undefined
  }

  async #callOnce<K extends Operation>(file: string, name: K, ...args: ArgsOf<K>): Promise<ResultOf<K>> {
    const thread = new Thread(file, file === this.#file)
    const scan = thread.call(name, args).finally(() => thread.close())
    this.#scans.add(scan)
    return this.#resultOf(await scan.finally(() => this.#scans.delete(scan))) as ResultOf<K>
  }

  #temporary(): string {
    return join(this.directory, `${randomUUID()}.tmp`)
  }

  #resultOf(reply: Reply): unknown {
    if ('result' in reply) return reply.result
    if (reply.problem) throw errorOf(reply.problem)
    if (!reply.isCorrupt) throw new Error(`the run database failed: ${reply.error}`)
    this.#damage ??= reply.error
    this.onDamage()
    throw new DatabaseDamaged(`the run database is damaged: ${reply.error}`)
  }
}

type Reply = { result: unknown } | ReturnType<typeof failureOf>

class Thread {
  isAlive = true
  readonly #worker: Worker
  readonly #waiting: ((reply: Reply) => void)[] = []
  readonly #exited: Promise<void>

  constructor(file: string, readOnly: boolean) {
    let error = 'its thread has exited'
    this.#worker = new Worker(shippedFiles.trackingWorker, { workerData: { file, readOnly }, execArgv: [] })
      .on('message', (reply: Reply) => this.#waiting.shift()?.(reply))
      .on('error', (cause) => (error = String(cause)))
    this.#exited = new Promise((resolve) => this.#worker.once('exit', resolve)).then(() => {
      this.isAlive = false
      for (const answer of this.#waiting.splice(0)) answer({ error, isCorrupt: false })
    })
  }

  get isIdle(): boolean {
    return !this.#waiting.length
  }

  call(name: Operation, args: unknown[]): Promise<Reply> {
    this.#worker.postMessage([name, args])
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  close(): Promise<void> {
    this.#worker.postMessage(null)
    return this.#exited
  }
}
