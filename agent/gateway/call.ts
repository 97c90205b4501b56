import { ProblemError, type UserActor } from '../../contract/index.ts'
import { RateLimited } from '../api/access/back-off.ts'
import type { EndpointRow } from '../state/resources/endpoints.ts'
import { GatewayError, refusalOf } from './errors.ts'
import type { MeteredRequest } from './meter.ts'
import type { Channel } from './threads/channel.ts'
import type { CallHead, Outcome, Route, WorkerMethods } from './threads/protocol.ts'
import type { Tokens } from './token-counter.ts'

/** A request on the gateway, as the main thread sees it. Its bytes stay on the gateway's thread. */
export class Call {
  readonly head: CallHead
  /** The status that the client got, once the call has ended. */
  status = 0
  tokens: Tokens | undefined
  /** Whether the call has ended, or has been told to. */
  isOver = false
  readonly #id: number
  readonly #thread: Channel<WorkerMethods>
  readonly #deferred: (() => void)[] = []

  constructor(id: number, head: CallHead, thread: Channel<WorkerMethods>) {
    this.#id = id
    this.head = head
    this.#thread = thread
  }

  /** Runs `action` when the call has ended, or at once if it already has. */
  defer(action: () => void): void {
    if (this.status) action()
    else this.#deferred.push(action)
  }

  /** Resolves to the model that the body names. Throws GatewayError if the body exceeds a limit. */
  readBody(user: string): Promise<string | undefined> {
    return this.#thread.ask('readBody', this.#id, user)
  }

  forward(route: Route): Promise<Outcome> {
    return this.#thread.ask('forward', this.#id, route)
  }

  answer(json: object): void {
    this.#thread.tell('answer', this.#id, json)
  }

  /** Answers with an error, or breaks the response off if it has begun. */
  fail(error: GatewayError): void {
    if (!this.isOver) this.#thread.tell('fail', this.#id, refusalOf(error))
    this.isOver = true
  }

  end(status: number, tokens?: Tokens): void {
    this.isOver = true
    this.status = status
    this.tokens = tokens
    for (const action of this.#deferred.splice(0)) action()
  }
}

/** Returns undefined if the error is a bug. */
export function toGatewayError(error: unknown): GatewayError | undefined {
  if (!(error instanceof ProblemError)) return error instanceof GatewayError ? error : undefined
  const wait = error instanceof RateLimited ? error.retryAfter : error.status === 429 ? 1 : undefined
  return new GatewayError(error.status, error.code, `${error.message} ${error.hint}`, wait)
}

/** A call that is authorized and whose body has arrived. */
export interface Admitted {
  readonly call: Call
  readonly token: string
  readonly actor: UserActor
  readonly endpoint: EndpointRow
  readonly metered: MeteredRequest
  /** When it first waited for a replica, and the endpoint's start failure at that time. */
  held?: { readonly since: number; readonly failedAt: string | undefined }
}
