import type { Http2Stream } from 'node:http2'
import { Readable } from 'node:stream'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { ProblemError } from '../../contract/index.ts'

/** The time allowed for a JSON body, in ms. It is enough for 4 MiB on a very slow link. */
export const usualBodyMs = 60_000

/**
 * Limits the time and memory that a JSON body may take. Some are read without a login, so anyone could otherwise hold
 * requests open. File uploads are authorized first and have no time limit.
 */
export function limitBodies(app: FastifyInstance, ms: number): void {
  app.addHook('onRequest', async (request, reply) => {
    if (request.raw.complete || request.routeOptions.config.route?.upload) return
    const timer = setTimeout(() => refuse(request, reply), ms).unref()
    const end = () => clearTimeout(timer)
    request.raw.once('end', end).once('close', end)
  })
  app.addHook('preParsing', (request, _reply, payload, done) =>
    done(null, request.routeOptions.config.route?.upload ? payload : withJoinedChunks(payload)),
  )
  // Disconnect a client that keeps sending after it has had time to read the response.
  app.addHook('onResponse', async ({ raw }) => {
    if (!raw.complete) setTimeout(() => hangUp(raw), 1000).unref()
  })
}

/** Small chunks are joined until there are this many of them, or this many bytes. */
const joinedChunks = 256
const joinedBytes = 4096

/** Fastify retains every chunk of a body until its end, and a chunk of one byte takes about 400 bytes of memory. */
function withJoinedChunks(body: Readable): Readable {
  const chunks: Buffer[] = []
  let bytes = 0
  const flush = () => {
    if (bytes) joined.push(Buffer.concat(chunks.splice(0)))
    bytes = 0
  }
  const add = (chunk: Buffer) => {
    bytes += chunk.length
    if (chunks.push(chunk) >= joinedChunks || bytes >= joinedBytes) flush()
  }
  const end = () => {
    flush()
    joined.push(null)
  }
  // Fastify reads all of a body or nothing, so there is no backpressure. It stops listening for errors at its limit.
  const joined = new Readable({ read: () => undefined }).on('error', () => undefined)
  return joined.once('resume', () => {
    body.on('data', add).once('end', end)
    body.once('error', (error) => joined.destroy(error))
  })
}

function hangUp(raw: FastifyRequest['raw'] & { stream?: Http2Stream }): void {
  if (raw.complete) return
  if (raw.stream) raw.stream.close()
  else raw.destroy()
}

function refuse(request: FastifyRequest, reply: FastifyReply): void {
  if (request.raw.complete || reply.sent) return
  void reply.send(new ProblemError('too_slow'))
}

/** Returns a signal that aborts once the response has been sent or the client has left, which may be the case already. */
export function closeSignal({ raw }: { raw: FastifyReply['raw'] & { stream?: Http2Stream } }): AbortSignal {
  const closed = new AbortController()
  const abort = () => closed.abort(new ProblemError('too_slow', 'The client closed the connection.'))
  if ((raw.stream ?? raw).destroyed) abort()
  else raw.once('close', abort)
  return closed.signal
}

const uploadWindowBytes = 512 * 1024

/** HTTP/2 allows 64 KiB per round trip by default, which would limit a browser to 3 MB/s at a distance of 20 ms. */
export function widenWindow({ stream }: FastifyRequest['raw'] & { stream?: Http2Stream }): void {
  const session = stream?.session
  if (!session || session.destroyed || session.pendingSettingsAck) return
  if (session.localSettings.initialWindowSize === uploadWindowBytes) return
  session.settings({ initialWindowSize: uploadWindowBytes })
  session.setLocalWindowSize(4 * uploadWindowBytes)
}

/**
 * MLflow's client sends a file again if it gets no response for two minutes, and a second copy can take longer. Python
 * skips interim responses with the status 100, but other clients and proxies may not.
 */
export function keepMlflowWaiting({ raw, headers }: FastifyRequest, reply: FastifyReply): void {
  const isDirect = raw.httpVersion === '1.1' && !headers['x-forwarded-for'] && !headers.forwarded
  if (!isDirect || !headers['user-agent']?.startsWith('mlflow-python-client') || reply.raw.destroyed) return
  const timer = setInterval(
    () => raw.complete && !reply.raw.headersSent && reply.raw.writeContinue(),
    100_000,
  ).unref()
  reply.raw.once('close', () => clearInterval(timer))
}
