import { Socket } from 'node:net'
import { MessagePort } from 'node:worker_threads'
import { postWithSockets } from '../../store/socket-transfer.ts'
import { GatewayError, type Refusal, refusalOf } from '../errors.ts'

type Methods<T> = { [Name in keyof T]: (...args: never[]) => unknown }

type Message =
  | { readonly method: string; readonly args: unknown[]; readonly id?: number }
  | { readonly answers: number; readonly result?: unknown; readonly error?: Refusal | Error }
  | { readonly handled: number }

const stopped = () => new GatewayError(503, 'busy', "The gateway's thread has stopped. Try again.", 1)

/** Calls the methods of an object on another thread, in order. Sockets and ports among the arguments move there. */
export class Channel<Other extends Methods<Other>> {
  readonly #port: MessagePort
  readonly #own: Record<string, (...args: unknown[]) => unknown>
  readonly #questions = new Map<number, PromiseWithResolvers<unknown>>()
  readonly #queue: Message[] = []
  #room: number
  #handled = 0
  #lastId = 0
  #isClosed = false

  /** The other thread gets at most `perTurn` messages in each turn of its event loop. The rest wait here. */
  constructor(port: MessagePort, own: object, perTurn = Infinity) {
    this.#port = port
    this.#own = own as Record<string, () => unknown>
    this.#room = perTurn
    port.on('message', (message: Message) => this.#receive(message))
    port.once('close', () => {
      this.#isClosed = true
      for (const { reject } of this.#questions.values()) reject(stopped())
    })
  }

  /** Calls a method that cannot fail. */
  tell<Name extends keyof Other & string>(method: Name, ...args: Parameters<Other[Name]>): void {
    this.#send({ method, args })
  }

  /** Rejects with the method's error, or with a GatewayError if the other thread stops first. */
  async ask<Name extends keyof Other & string>(
    method: Name,
    ...args: Parameters<Other[Name]>
  ): Promise<Awaited<ReturnType<Other[Name]>>> {
    if (this.#isClosed) throw stopped()
    const id = ++this.#lastId
    const answer = Promise.withResolvers()
    this.#send({ method, args, id })
    this.#questions.set(id, answer)
    return (await answer.promise) as Awaited<ReturnType<Other[Name]>>
  }

  #send(message: Message): void {
    if (!this.#room) return void this.#queue.push(message)
    const args = 'args' in message ? message.args : []
    const moved = args.filter((one) => one instanceof Socket || one instanceof MessagePort)
    postWithSockets(this.#port, message, moved)
    this.#room--
  }

  #receive(message: Message): void {
    if ('handled' in message) {
      this.#room += message.handled
      for (const next of this.#queue.splice(0, this.#room)) this.#send(next)
      return
    }
    if (!this.#handled++) setImmediate(() => this.#acknowledge())
    if ('answers' in message) return this.#settle(message.answers, message.result, message.error)
    const run = () => this.#own[message.method]?.(...message.args)
    if (message.id) void this.#answer(message.id, run)
    else run()
  }

  #acknowledge(): void {
    this.#port.postMessage({ handled: this.#handled } satisfies Message)
    this.#handled = 0
  }

  async #answer(answers: number, run: () => unknown): Promise<void> {
    try {
      this.#send({ answers, result: await run() })
    } catch (error) {
      this.#send({
        answers,
        error: error instanceof GatewayError ? refusalOf(error) : new Error(String(error)),
      })
    }
  }

  #settle(id: number, result: unknown, error: Refusal | Error | undefined): void {
    const question = this.#questions.get(id)
    this.#questions.delete(id)
    if (!error) question?.resolve(result)
    else
      question?.reject(
        'status' in error
          ? new GatewayError(error.status, error.code, error.message, error.retryAfter)
          : error,
      )
  }
}
