import type { IncomingMessage, ServerResponse } from 'node:http'
import type { UserActor } from '../../contract/index.ts'
import { splitTokenEnd } from '../../contract/serving/task-key.ts'
import type { EndpointRow } from '../state/endpoints.ts'
import { type GatewayError, sendError } from './errors.ts'
import type { MeteredRequest } from './meter.ts'

/** A request on the gateway, from its headers until its response ends or its client disconnects. */
export class Call {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** `OWNER/NAME`, if the URL names an endpoint. */
  readonly named: string | undefined
  /** The path and query that a replica gets. */
  readonly path: string
  /** The part of a task's token that is in the URL, or an empty string. */
  readonly tokenEnd: string
  /** The status that the client got. It stays 499 if the client disconnects first. */
  status = 499
  isOver = false
  readonly #deferred: (() => void)[] = []

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.request = request
    this.response = response
    const { url, tokenEnd } = splitTokenEnd(request.url ?? '')
    this.tokenEnd = tokenEnd
    // The URL is never decoded or normalized, so `..` cannot lead to another endpoint.
    const [, named, rest] = /^\/endpoints\/([\w.-]+\/[\w.-]+)(?:\/|(?=\?)|$)(.*)/.exec(url) ?? []
    this.named = named
    this.path = named ? `/${rest}` : url
    response.once('close', () => this.#end())
  }

  /** Runs `action` when the call is over, or at once if it already is. */
  defer(action: () => void): void {
    if (this.isOver) action()
    else this.#deferred.push(action)
  }

  /** Answers with an error, or breaks the response off if it has begun. */
  fail(error: GatewayError): void {
    if (this.isOver) return
    if (this.response.headersSent) this.response.destroy()
    else sendError(this.response, this.path, error)
    this.status = error.status
    this.#end()
  }

  #end(): void {
    this.isOver = true
    for (const action of this.#deferred.splice(0)) action()
  }
}

/** A call that is authorized and whose body has arrived. */
export interface Admitted {
  readonly call: Call
  readonly token: string
  readonly actor: UserActor
  readonly endpoint: EndpointRow
  readonly body: Buffer
  readonly metered: MeteredRequest
  /** When it first waited for a replica, and the endpoint's start failure at that time. */
  held?: { readonly since: number; readonly failedAt: string | undefined }
  wasReplayed?: boolean
}
