import { type ChildProcess, fork } from 'node:child_process'
import { Readable } from 'node:stream'
import { ProblemError } from '../../../contract/index.ts'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import type { Connection, Remote, RemoteFile } from '../../external-storage/remote.ts'
import type { Call, Operations, Reply } from './child.ts'

/** How long a process stays without work, in ms. */
const idleMs = 30_000

/** An NFS storage whose files only a child process touches, so that a dead server cannot block the agent's I/O threads. */
export class Share implements Remote {
  readonly #connection: Connection
  readonly #timeoutMs: number
  #process: ShareProcess | undefined

  /** `timeoutMs` applies to each step, such as reading a chunk. Flushing a file may take twenty times as long. */
  constructor(connection: Connection, timeoutMs = 30_000) {
    this.#connection = connection
    this.#timeoutMs = timeoutMs
  }

  check(): Promise<void> {
    return this.#current().call('check')
  }

  delete(key: string): Promise<void> {
    return this.#current().call('delete', key)
  }

  list(key: string): AsyncIterable<RemoteFile> {
    return this.#listing('list', key)
  }

  children(key: string): ReturnType<Remote['children']> {
    return this.#listing('children', key)
  }

  async read(
    key: string,
    range?: { start: number; end: number },
  ): Promise<{ bytes: number; body: Readable }> {
    const child = this.#current()
    const id = child.open()
    const bytes = await child.call('read', id, key, range).catch(async (error: unknown) => {
      await child.close(id)
      throw error
    })
    const body = Readable.from(child.items(id), { objectMode: false })
    return { bytes, body: body.once('close', () => void child.close(id)) }
  }

  async write(key: string, body: Readable): Promise<void> {
    // The body can fail before it is read. The loop then throws the error.
    body.on('error', () => undefined)
    const child = this.#current()
    const id = child.open()
    try {
      await child.call('create', id, key)
      for await (const chunk of body) await child.call('append', id, chunk as Buffer)
      await child.call('commit', id)
    } catch (error) {
      throw error instanceof ProblemError
        ? error
        : new ProblemError('source_failed', `Failed to write ${key}: ${(error as Error).message}`)
    } finally {
      body.destroy()
      await child.close(id)
    }
  }

  async *#listing<T>(how: 'list' | 'children', key: string): AsyncGenerator<T> {
    const child = this.#current()
    const id = child.open()
    try {
      await child.call('list', id, how, key)
      yield* child.items<T>(id)
    } finally {
      await child.close(id)
    }
  }

  #current(): ShareProcess {
    if (this.#process?.isOver !== false) this.#process = new ShareProcess(this.#connection, this.#timeoutMs)
    return this.#process
  }
}

class ShareProcess {
  /** Whether another process may take over. One that is stuck and cannot be killed stays, so that none pile up. */
  isOver = false
  readonly #child: ChildProcess
  readonly #timeoutMs: number
  readonly #unavailable: ProblemError
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>()
  /** The listings and files that are open. */
  readonly #open = new Set<number>()
  readonly #idle: NodeJS.Timeout
  #last = 0
  #hasFailed = false

  constructor(connection: Connection, timeoutMs: number) {
    this.#timeoutMs = timeoutMs
    this.#unavailable = new ProblemError(
      'source_failed',
      `Storage ${connection.id} is not responding at ${connection.url}.`,
      { hint: 'Check the mount and the file server.' },
    )
    this.#child = fork(shippedFiles.shareChild, [JSON.stringify({ ...connection, credentials: {} })], {
      cwd: '/',
      execArgv: [],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    })
    const end = () => (this.#fail(), (this.isOver = true))
    this.#child.on('error', end).on('exit', end)
    this.#child.on('message', ({ call, value, problem }: Reply) => {
      if (problem)
        this.#calls.get(call)?.reject(new ProblemError(problem.code, problem.message, { hint: problem.hint }))
      else this.#calls.get(call)?.resolve(value)
    })
    // The timers of the calls keep the agent alive while it waits for one.
    this.#child.unref()
    this.#child.channel?.unref()
    this.#idle = setTimeout(() => this.#calls.size || this.#open.size || end(), idleMs).unref()
  }

  /** Throws ProblemError. If one call times out, all of them fail. */
  async call<N extends keyof Operations>(
    name: N,
    ...args: Parameters<Operations[N]>
  ): Promise<Awaited<ReturnType<Operations[N]>>> {
    if (this.#hasFailed) throw this.#unavailable
    const call = ++this.#last
    const pending = Promise.withResolvers<unknown>()
    const timer = setTimeout(() => this.#fail(), this.#timeoutMs * (name === 'commit' ? 20 : 1))
    this.#calls.set(call, pending)
    this.#child.send({ call, name, args } satisfies Call, () => undefined)
    return pending.promise.finally(() => {
      clearTimeout(timer)
      this.#calls.delete(call)
      this.#idle.refresh()
    }) as never
  }

  /** Returns the number for a new listing or file, which must be closed. */
  open(): number {
    this.#open.add(++this.#last)
    return this.#last
  }

  async *items<T>(id: number): AsyncGenerator<T> {
    for (let item; (item = await this.call('next', id)) && !item.done;) yield item.value as T
  }

  /** Never throws. */
  async close(id: number): Promise<void> {
    this.#open.delete(id)
    await this.call('close', id).catch(() => undefined)
  }

  #fail(): void {
    this.#hasFailed = true
    this.#child.kill('SIGKILL')
    for (const { reject } of this.#calls.values()) reject(this.#unavailable)
  }
}
