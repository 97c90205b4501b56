import type { IncomingMessage, ServerResponse } from 'node:http'
import { splitTokenEnd } from '../../../contract/serving/task-key.ts'
import { type Refusal, sendError, sendJson } from '../errors.ts'
import { isMultipart, ownHeaders } from '../headers.ts'
import type { CallHead } from '../threads/protocol.ts'
import type { TokenCounter, Tokens } from '../token-counter.ts'
import { areTiny } from './joining.ts'

/** The request and the response of a call, from its headers until the response ends or the client disconnects. */
export class Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly head: CallHead
  body: Buffer = Buffer.alloc(0)
  counter: TokenCounter | undefined
  /** The status that the client got. It stays 499 if the client disconnects first. */
  status = 499
  isOver = false
  readonly #deferred: (() => void)[] = []
  readonly #report: () => void

  constructor(request: IncomingMessage, response: ServerResponse, report: () => void) {
    this.request = request
    this.response = response
    this.#report = report
    const { method = '', headers } = request
    const { url, tokenEnd } = splitTokenEnd(request.url ?? '')
    // The URL is never decoded or normalized, so `..` cannot lead to another endpoint.
    const [, named, rest] = /^\/endpoints\/([\w.-]+\/[\w.-]+)(?:\/|(?=\?)|$)(.*)/.exec(url) ?? []
    const key = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1] ?? headers['x-api-key']?.toString()
    this.head = { method, named, path: named ? `/${rest}` : url, key, tokenEnd }
    response.once('close', () => this.end())
  }

  /** Runs `action` when the call is over, or at once if it already is. */
  defer(action: () => void): void {
    if (this.isOver) action()
    else this.#deferred.push(action)
  }

  answer(json: object): void {
    this.#discardBody()
    sendJson(this.response, 200, json)
  }

  /** Any page may call the gateway, because browsers add no credentials that it accepts. */
  allowCrossOrigin(): void {
    const { request, response } = this
    this.#discardBody()
    response.setHeader('access-control-allow-methods', '*')
    response.setHeader(
      'access-control-allow-headers',
      request.headers['access-control-request-headers'] ?? '*',
    )
    response.writeHead(204, ownHeaders).end()
  }

  /** Answers with an error, or breaks the response off if it has begun. */
  fail(error: Refusal): void {
    if (this.isOver) return
    this.#discardBody()
    if (this.response.headersSent) this.response.destroy()
    else sendError(this.response, this.head.path, error)
    this.status = error.status
    this.end()
  }

  end(): void {
    if (this.isOver) return
    this.isOver = true
    for (const action of this.#deferred.splice(0)) action()
    this.#report()
  }

  tokens(): Tokens | undefined {
    // The size of an audio file says nothing about its tokens.
    return this.counter?.total(isMultipart(this.request.headers['content-type']) ? 0 : this.body.length)
  }

  /** Many clients read the response only after they have sent everything. One that sends tiny chunks is cut off. */
  #discardBody(): void {
    let chunks = 0
    let bytes = 0
    const { socket } = this.request
    this.request.on('data', ({ length }: Buffer) => areTiny(++chunks, (bytes += length)) && socket.destroy())
    // Node would discard a body that nobody has begun to read without showing its chunks.
    this.request.read()
  }
}
