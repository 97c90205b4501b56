import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import type { Logger } from 'pino'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import { Channel } from './channel.ts'
import type { CallMethods, ListenerMethods, WorkerMethods } from './protocol.ts'

/** How long the agent waits for a thread that does not respond. */
const patienceMs = 3000
/** A flood must not take the host's memory. Request bodies are outside the heap, and have their own budget. */
const resourceLimits = { maxOldGenerationSizeMb: 1024 }

export const startWorker = (port: MessagePort): Worker =>
  new Worker(shippedFiles.gatewayWorker, {
    execArgv: [],
    resourceLimits,
    workerData: port,
    transferList: [port],
  })

export interface ThreadOptions {
  readonly log: Pick<Logger, 'error'>
  /** Tests can serve the port on their own thread instead. */
  readonly start?: (port: MessagePort) => Worker | undefined
}

/** The thread that carries the gateway's traffic. It starts when it is first needed, and likewise after a crash. */
export class GatewayThread {
  readonly #options: ThreadOptions
  readonly #methods: CallMethods
  readonly #onStopped: () => void
  #current: { channel: Channel<WorkerMethods>; port: MessagePort; worker: Worker | undefined } | undefined
  #isClosed = false

  constructor(options: ThreadOptions, methods: CallMethods, onStopped: () => void) {
    this.#options = options
    this.#methods = methods
    this.#onStopped = onStopped
  }

  /** Adds to the methods that the thread can call. */
  offer(methods: ListenerMethods): void {
    Object.assign(this.#methods, methods)
  }

  get running(): Channel<WorkerMethods> | undefined {
    return this.#current?.channel
  }

  /** Returns undefined after `close`, or if no thread can be started. */
  open(): Channel<WorkerMethods> | undefined {
    if (this.#isClosed) return undefined
    try {
      return (this.#current ??= this.#start()).channel
    } catch (err) {
      return void this.#options.log.error({ err }, "cannot start the gateway's thread")
    }
  }

  /** Resolves when the meter knows of every response that a client has received. */
  catchUp(): Promise<void> {
    return within(patienceMs, this.running?.ask('catchUp'))
  }

  drain(graceMs: number): Promise<void> {
    return within(graceMs + patienceMs, this.running?.ask('drain', graceMs))
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const current = this.#current
    await within(patienceMs, current?.channel.ask('close'))
    current?.port.close()
    await current?.worker?.terminate()
  }

  #start() {
    const { log, start = startWorker } = this.#options
    const { port1: port, port2 } = new MessageChannel()
    const worker = start(port2)
    worker?.on('error', (err) => log.error({ err }, "the gateway's thread crashed")).unref()
    const channel = new Channel<WorkerMethods>(port, this.#methods)
    port.once('close', () => {
      this.#current = undefined
      this.#onStopped()
    })
    port.unref()
    return { channel, port, worker }
  }
}

/** Waits for an answer, for the end of the thread, or for `ms`. */
async function within(ms: number, answer: Promise<void> | undefined): Promise<void> {
  const late = Promise.withResolvers<void>()
  using _ = setTimeout(late.resolve, ms)
  await Promise.race([Promise.allSettled([Promise.resolve(answer)]), late.promise])
}
