import { randomUUID } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { Worker } from 'node:worker_threads'
import pLimit from 'p-limit'
import { type ProblemBody, ProblemError } from '../../contract/api/problem.ts'
import { shippedFiles } from '../shipped-files.ts'
import { syncFolder } from '../store/disk.ts'
import type { Space } from '../store/store.ts'
import type { ArgsOf, failureOf, Operation, ResultOf } from './sqlite/operations.ts'

export const errorOf = ({ code, detail, hint }: ProblemBody) => new ProblemError(code, detail, { hint })

/** These use the writer's thread. The others can be slow, and must not delay writes. */
const quick = new Set<Operation>([
  'apply',
  'applied',
  'skipTo',
  'resetHolders',
  'sync',
  'header',
  'run',
  'file',
  'results',
  'usage',
  'hasRuns',
  'awaitedTasks',
])

/** Each slow query gets a thread of its own, up to this number, so that it does not delay other users' queries. */
const mostReaders = 16

/** One agent's copy of all runs. */
export interface RunDatabase {
  /** Whether SQLite has found damage since the last `replace`. */
  readonly isCorrupt: boolean
  call<K extends Operation>(name: K, ...args: ArgsOf<K>): Promise<ResultOf<K>>
  /** Returns a consistent copy as an SQLite file. */
  export(): Promise<Readable>
  replace(content: AsyncIterable<Uint8Array>): Promise<void>
}

/** Stores runs in `tracking/runs.db` of a data directory. Threads start on first use. */
export class DiskDatabase implements RunDatabase {
  isCorrupt = false
  readonly #directory: string
  readonly #file: string
  readonly #space: Space | undefined
  #writer: Thread | undefined
  #readers: Thread[] = []
  readonly #reading = pLimit(mostReaders)
  #isOpen = true

  private constructor(directory: string, space: Space | undefined) {
    this.#directory = directory
    this.#file = join(directory, 'runs.db')
    this.#space = space
  }

  static async open(data: string, space?: Space): Promise<DiskDatabase> {
    const directory = join(data, 'tracking')
    await mkdir(directory, { recursive: true, mode: 0o700 })
    for (const name of await readdir(directory)) if (name.includes('.tmp')) await rm(join(directory, name))
    return new DiskDatabase(directory, space)
  }

  async call<K extends Operation>(name: K, ...args: ArgsOf<K>): Promise<ResultOf<K>> {
    const result = quick.has(name)
      ? this.#callOn(name, args, () => this.#liveWriter())
      : this.#reading(() => this.#callOn(name, args, () => this.#idleReader()))
    return (await result) as ResultOf<K>
  }

  async export(): Promise<Readable> {
    await this.call('applied')
    this.#space?.check(0.5, (await stat(this.#file)).size)
    const [copy, thread] = [this.#temporary(), new Thread(this.#file, true)]
    try {
      this.#resultOf(await thread.call('exportTo', [copy]))
      return (await open(copy)).createReadStream()
    } finally {
      await thread.close()
      await rm(copy, { force: true })
    }
  }

  async replace(content: AsyncIterable<Uint8Array>): Promise<void> {
    const [copy, space] = [this.#temporary(), this.#space]
    const checked = async function* () {
      for await (const chunk of content) {
        space?.check(0.5, chunk.length)
        yield chunk
      }
    }
    try {
      await pipeline(checked, createWriteStream(copy, { mode: 0o600, flush: true }))
      await this.close()
      // The old write-ahead log must never meet the new file, not even after a power failure.
      for (const suffix of ['', '-wal', '-shm']) await rm(this.#file + suffix, { force: true })
      await syncFolder(this.#directory)
      await rename(copy, this.#file)
      await syncFolder(this.#directory)
      this.isCorrupt = false
    } finally {
      this.#isOpen = true
      await rm(copy, { force: true })
    }
  }

  async close(): Promise<void> {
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

  #temporary(): string {
    return join(this.#directory, `${randomUUID()}.tmp`)
  }

  #resultOf(reply: Reply): unknown {
    if ('result' in reply) return reply.result
    if (reply.problem) throw errorOf(reply.problem)
    this.isCorrupt ||= reply.isCorrupt
    throw new Error(`the run database failed: ${reply.error}`)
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
