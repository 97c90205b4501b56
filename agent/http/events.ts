import type { ServerResponse } from 'node:http'
import { addAbortListener, once } from 'node:events'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { ProblemError } from '../../contract/index.ts'
import type { EventReply, SentEvent } from '../api/handlers.ts'
import { closeSignal } from './pace.ts'
import { toProblem } from './problems.ts'

export interface StreamOptions {
  readonly heartbeatMs: number
  /** Returns whether the caller's login is still valid. */
  readonly stillAllowed: () => boolean
  /** Aborting this ends the stream. */
  readonly abort: AbortController
}

const loginEnded = () => new ProblemError('unauthenticated', 'The login has expired or was revoked.')

/** Aborts a download once its login has ended. Without an error, an HTTP/2 client would take the part for the whole. */
export function endWithLogin(reply: FastifyReply, stillAllowed: () => boolean, everyMs: number): void {
  const timer = setInterval(() => stillAllowed() || reply.raw.destroy(loginEnded()), everyMs)
  addAbortListener(closeSignal(reply), () => clearInterval(timer))
}

/**
 * Writes events with back-pressure until they end or the client disconnects. Periodic comments keep proxies from
 * closing an idle connection.
 */
export async function sendEvents(
  request: FastifyRequest,
  reply: FastifyReply,
  answer: EventReply,
  { heartbeatMs, stillAllowed, abort }: StreamOptions,
): Promise<void> {
  const { asText } = answer
  const events = answer.events[Symbol.asyncIterator]()
  const first = answer.waitForFirst ? await events.next() : undefined
  const type = asText ? 'text/plain; charset=utf-8' : 'text/event-stream'
  reply.headers({ 'content-type': type, 'cache-control': 'no-store' })
  reply.hijack()
  const out = reply.raw
  out.writeHead(200, reply.getHeaders() as Record<string, string>)
  out.flushHeaders()
  if (!asText) out.write(': events follow\n\n')
  let ended: unknown
  const batch = new Batch(out)
  const heartbeat = setInterval(() => {
    if (stillAllowed()) {
      if (!asText && !out.writableNeedDrain && !out.destroyed) out.write(': keep-alive\n\n')
      return
    }
    ended = loginEnded()
    abort.abort()
  }, heartbeatMs)
  try {
    for (let next = first ?? (await events.next()); !next.done; next = await events.next()) {
      batch.write(asText ? asText(next.value.data) : frame(next.value))
      if (out.writableNeedDrain) await once(out, 'drain', { signal: abort.signal }).catch(() => undefined)
      if (abort.signal.aborted) break
    }
  } catch (error) {
    ended = error
  } finally {
    clearInterval(heartbeat)
    batch.flush()
    await events.return?.()
  }
  finish(request, out, ended, asText !== undefined)
}

/** Joins the events of one turn of the event loop into one write. A chunk for each line makes a long log slow. */
class Batch {
  readonly #out: ServerResponse
  #text = ''

  constructor(out: ServerResponse) {
    this.#out = out
  }

  write(text: string): void {
    if (!this.#text) setImmediate(this.flush)
    this.#text += text
    if (this.#text.length >= 16_384) this.flush()
  }

  readonly flush = (): void => {
    if (this.#text) this.#out.write(this.#text)
    this.#text = ''
  }
}

function frame({ id, data }: SentEvent): string {
  return `${id === undefined ? '' : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`
}

/** The status is already sent, so a failure becomes an event. A plain-text stream is aborted instead. */
function finish(request: FastifyRequest, out: ServerResponse, ended: unknown, isText: boolean): void {
  if (ended === undefined) {
    out.end()
    return
  }
  const problem = toProblem(ended)
  if (problem.code === 'internal') request.log.error({ err: ended, url: request.url }, 'stream failed')
  if (isText) out.destroy()
  else out.end(`event: problem\ndata: ${JSON.stringify(problem.toProblem(request.id))}\n\n`)
}
