import { type Agent, type ClientRequest, type IncomingMessage, request as send } from 'node:http'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { ProblemError } from '../../contract/index.ts'
import type { PeerRequest, PeerResponse } from '../cluster-interface/cluster.ts'

/** Sends one HTTP request to another agent. Throws ProblemError `node_unreachable`, or the signal's abort reason. */
export async function exchange(
  agent: Agent,
  host: string,
  node: string,
  request: PeerRequest,
): Promise<PeerResponse> {
  for (let tries = 0; ; tries++) {
    request.signal?.throwIfAborted()
    const sent = send({
      agent,
      host,
      method: request.method,
      path: request.path,
      headers: headersOf(request),
    })
    try {
      return await attempt(sent, request)
    } catch (cause) {
      if (request.signal?.aborted) throw request.signal.reason
      // The peer may have closed a keep-alive connection just as it was reused.
      if (sent.reusedSocket && isRepeatable(request) && isReset(cause) && tries < 3) continue
      const reason = cause instanceof Error ? cause.message : String(cause)
      throw new ProblemError('node_unreachable', `Node ${node} is unreachable: ${reason}.`, { cause })
    }
  }
}

function attempt(sent: ClientRequest, request: PeerRequest): Promise<PeerResponse> {
  const { signal, timeoutMs = 5_000 } = request
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => sent.destroy(new Error(`no response within ${timeoutMs} ms`)), timeoutMs)
    const aborted = () => sent.destroy(new Error('aborted'))
    signal?.addEventListener('abort', aborted)
    const over = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', aborted)
    }
    sent.on('error', (error) => {
      over()
      reject(error)
    })
    sent.on('response', (response) => {
      clearTimeout(timer)
      // From here on an abort is seen where the body is read.
      signal?.removeEventListener('abort', aborted)
      resolve({ status: response.statusCode ?? 0, headers: response.headers, body: follow(response, signal) })
    })
    upload(sent, request)
  })
}

/** Destroys the response and its connection when the signal aborts. */
function follow(response: IncomingMessage, signal: AbortSignal | undefined): Readable {
  if (!signal) return response
  const aborted = () =>
    response.destroy(signal.reason instanceof Error ? signal.reason : new Error('aborted'))
  if (signal.aborted) aborted()
  signal.addEventListener('abort', aborted)
  response.once('close', () => signal.removeEventListener('abort', aborted))
  return response
}

function upload(sent: ClientRequest, { body }: PeerRequest): void {
  if (!(body instanceof Readable)) return void sent.end(body)
  // Either side may close early. The caller then sees the peer's response or the request's error.
  pipeline(body, sent).catch((error: unknown) => {
    sent.destroy(error instanceof Error ? error : new Error(String(error)))
  })
}

function headersOf({ headers = {}, body }: PeerRequest): Record<string, string | number> {
  if (body === undefined || body instanceof Readable) return headers
  return { ...headers, 'content-length': Buffer.byteLength(body) }
}

const isRepeatable = ({ method, body }: PeerRequest) => method !== 'POST' && !(body instanceof Readable)

const isReset = (error: unknown) =>
  error instanceof Error && 'code' in error && (error.code === 'ECONNRESET' || error.code === 'EPIPE')

/**
 * Reads a short text body, and truncates it at `maxBytes` or after `withinMs`. It uses stream events, which are cheaper
 * than iteration, because every heartbeat passes through here.
 */
export function readWhole(body: Readable, maxBytes: number, withinMs?: number): Promise<string> {
  if (body.destroyed) return Promise.resolve('')
  return new Promise((resolve) => {
    const chunks: Buffer[] = []
    let bytes = 0
    const timer = withinMs === undefined ? undefined : setTimeout(() => body.destroy(), withinMs)
    const done = () => {
      clearTimeout(timer)
      resolve(Buffer.concat(chunks).toString('utf8'))
    }
    body.on('data', (chunk: Buffer) => {
      chunks.push(chunk)
      if ((bytes += chunk.length) > maxBytes) body.destroy()
    })
    body.on('error', done).on('close', done)
  })
}
