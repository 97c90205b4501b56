// Worker threads use this module too. It imports nothing of the agent, so that they start quickly and stay small.
import type { Socket } from 'node:net'
import { getPriority, setPriority } from 'node:os'
import { parentPort, type Transferable, Worker } from 'node:worker_threads'
import { postWithSockets } from '../socket-transfer.ts'

type Methods<T> = { [Name in keyof T]: (argument: never) => unknown }

/** An object that lives on a worker thread. */
export interface Remote<T extends Methods<T>> {
  /** Calls one of its methods. An error keeps its message and its `code`. */
  call<Name extends keyof T & string>(
    method: Name,
    argument: Parameters<T[Name]>[0],
    transfer?: readonly (Transferable | Socket)[],
  ): Promise<Awaited<ReturnType<T[Name]>>>
  /** Releases the object, after calling its `close` method if it has one. */
  close(): void
}

interface Call {
  readonly id: number
  readonly object: number
  readonly method: string
  readonly argument: unknown
}

interface Answer {
  readonly id: number
  readonly result?: unknown
  readonly error?: { readonly message: string; readonly code: string | undefined }
}

const idleMs = 30_000

/** Starts up to `size` threads on demand, and stops them when they are idle. Their program must call `serveObjects`. */
export class ThreadPool<T extends Methods<T>> {
  readonly #program: string
  readonly #size: number
  #threads: Thread[] = []

  constructor(program: string, size: number) {
    this.#program = program
    this.#size = size
  }

  /** Creates an object on the thread that has the fewest. */
  open(): Remote<T> {
    this.#threads = this.#threads.filter(({ failure }) => !failure)
    let [thread] = this.#threads.toSorted((a, b) => a.objects.size - b.objects.size)
    if (!thread || (thread.objects.size && this.#threads.length < this.#size))
      this.#threads.push((thread = new Thread(this.#program)))
    return thread.open() as Remote<T>
  }
}

class Thread {
  readonly objects = new Set<number>()
  failure: Error | undefined
  readonly #worker: Worker
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>()
  #lastId = 0
  #idle: NodeJS.Timeout | undefined

  constructor(program: string) {
    this.#worker = new Worker(program, { execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 4 } })
    this.#worker.on('message', ({ id, result, error }: Answer) => {
      if (error) this.#calls.get(id)?.reject(Object.assign(new Error(), error))
      else this.#calls.get(id)?.resolve(result)
      this.#calls.delete(id)
      if (!this.#calls.size) this.#worker.unref()
    })
    this.#worker.on('error', (error: Error) => (this.failure = error))
    // Callers close their descriptors after a failure, and the thread must have stopped using them by then.
    this.#worker.on('exit', () => {
      this.failure ??= new Error('A worker thread has stopped.')
      for (const call of this.#calls.values()) call.reject(this.failure)
    })
  }

  open() {
    const object = ++this.#lastId
    this.objects.add(object)
    clearTimeout(this.#idle)
    const call = async (method: string, argument: unknown, transfer?: readonly Transferable[]) => {
      if (this.failure || !this.objects.has(object))
        throw this.failure ?? new Error('The work was cancelled.')
      const id = ++this.#lastId
      const answer = Promise.withResolvers()
      postWithSockets(this.#worker, { id, object, method, argument } satisfies Call, transfer)
      this.#worker.ref()
      this.#calls.set(id, answer)
      return answer.promise
    }
    const close = () => {
      call('close', undefined).catch(() => undefined)
      if (this.objects.delete(object) && !this.objects.size)
        this.#idle = setTimeout(() => this.#stop(), idleMs).unref()
    }
    return { call, close }
  }

  #stop(): void {
    this.failure = new Error('A worker thread has stopped.')
    void this.#worker.terminate()
  }
}

/** Runs in a thread of a ThreadPool, and answers its calls. */
export function serveObjects(create: () => object): void {
  // On Linux, this lowers the priority of this thread alone.
  if (process.platform === 'linux') setPriority(Math.max(0, getPriority()))
  type Served = Record<string, ((argument: unknown) => unknown) | undefined>
  const objects = new Map<number, Served>()
  const answer = async ({ id, object, method, argument }: Call): Promise<Answer> => {
    const target = objects.get(object) ?? (create() as Served)
    if (method === 'close') objects.delete(object)
    else objects.set(object, target)
    try {
      return { id, result: await target[method]?.(argument) }
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException
      return { id, error: { message, code } }
    }
  }
  parentPort?.on('message', (call: Call) => void answer(call).then((one) => parentPort?.postMessage(one)))
}
