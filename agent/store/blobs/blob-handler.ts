import type { IncomingMessage, ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { type Problem, ProblemError } from '../../../contract/index.ts'
import type { PeerHandler } from '../../cluster-interface/cluster.ts'
import { type LocalBlobs, smallBlobBytes } from './local-blobs.ts'
import type { Lease, TransferOptions } from '../store.ts'
import { priorityOf, type Transfers } from './transfer/transfers.ts'
import { unlessAborted } from '../peer-io.ts'

/** Computing the block sums of a large file takes longer than a peer waits. The peer asks again. */
const answerMs = 3000

const reportMs = 500

interface Store {
  readonly local: LocalBlobs
  readonly transfers: Transfers
}

/** A line of the answer to a POST: the bytes that the node has. The last line says how the transfer ended. */
export interface FetchReport {
  readonly bytes: number
  readonly stored?: true
  readonly problem?: Problem
}

/**
 * Serves `/blobs/<sha256>` to other agents. `x-size` is always the size of the whole file. PUT brings a file, and POST
 * makes this node fetch it from the caller. All methods but GET lease the file, because the caller may count it as a replica.
 */
export function blobHandler(blobs: Store & Pick<Lease, 'fetch'>): PeerHandler {
  const { local } = blobs
  return async (from, request, response) => {
    const [, sha256, belowFloor] = /^\/blobs\/([0-9a-f]{64})(\?below-floor)?$/.exec(request.url ?? '') ?? []
    if (sha256 === undefined) throw new ProblemError('not_found')
    if (request.method !== 'GET') await local.leaseFor(from, sha256)
    switch (request.method) {
      case 'HEAD':
        response.writeHead(200, { 'x-size': await sizeOf(local, sha256) }).end()
        return
      case 'GET':
        return sendBlob(blobs, sha256, request, response)
      case 'POST':
        return report(response, (options) =>
          blobs.fetch(sha256, [from], { ...options, priority: priorityOf(request) }),
        )
      case 'PUT': {
        // A 2xx response guarantees that the file is verified and on disk.
        const { bytes } = await local.put(request, { sha256, belowFloor: !!belowFloor })
        response.writeHead(201, { 'content-type': 'application/json' }).end(JSON.stringify({ bytes }))
        return
      }
      default:
        throw new ProblemError('unsupported')
    }
  }
}

async function sizeOf(local: LocalBlobs, sha256: string): Promise<number> {
  const size = await local.size(sha256)
  if (size === undefined) throw new ProblemError('not_found', `File ${sha256} not found on this agent.`)
  return size
}

async function report(
  response: ServerResponse,
  fetch: (options: TransferOptions) => Promise<void>,
): Promise<void> {
  const gone = new AbortController()
  response.once('close', () => gone.abort()).flushHeaders()
  let bytes = 0
  const line = (end?: Omit<FetchReport, 'bytes'>) => `${JSON.stringify({ bytes, ...end })}\n`
  using _ = setInterval(() => response.write(line()), reportMs)
  try {
    await fetch({ signal: gone.signal, onProgress: (more) => (bytes += more) })
    response.end(line({ stored: true }))
  } catch (error) {
    const problem = error instanceof ProblemError ? error : new ProblemError('internal', String(error))
    response.end(line({ problem: problem.toProblem() }))
  }
}

async function inTime<T>(sha256: string, work: Promise<T>): Promise<T> {
  const result = await unlessAborted(work, AbortSignal.timeout(answerMs))
  if (!result) throw new ProblemError('busy', `File ${sha256} is being verified.`)
  return result
}

async function sendSums(local: LocalBlobs, sha256: string, response: ServerResponse): Promise<void> {
  const { bytes, encoded } = await inTime(sha256, local.sums(sha256))
  const { blocks } = await local.withFile(sha256, (handle) => handle.stat())
  response.writeHead(200, { 'x-size': bytes, 'x-disk-bytes': Math.min(bytes, blocks * 512) }).end(encoded)
}

/** Answers a GET with a stored file or a range of it. With `x-sums`, a large file's block sums are sent instead. */
export async function sendBlob(
  { local, transfers }: Store,
  sha256: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const isLarge = (await sizeOf(local, sha256)) > smallBlobBytes
  if (isLarge && 'x-sums' in request.headers) return sendSums(local, sha256, response)
  const rangeMatch = /^bytes=(\d+)-(\d*)$/.exec(request.headers.range ?? 'bytes=0-')
  if (!rangeMatch)
    throw new ProblemError('invalid_request', 'Invalid range: expected a range such as bytes=0-99.')
  const start = Number(rangeMatch[1])
  const last = rangeMatch[2] ? Number(rangeMatch[2]) : Infinity
  const opening = local.open(sha256, { start, end: last, unverified: 'x-unverified' in request.headers })
  const opened = await inTime(sha256, opening)
  if (isLarge && transfers.accepts(request)) {
    const sums = await local.sums(sha256)
    const sending = local.withFile(sha256, (handle) =>
      transfers.send(request, response, { handle, start, end: sums.bytes, sums }),
    )
    return sending.catch((error: unknown) => {
      // The receiver learns of damage when it asks for the rest.
      if (!response.headersSent) throw error
    })
  }
  const size = opened.bytes
  const end = Math.min(last, opened.bytes - 1)
  const headers = { 'x-size': size, 'content-length': Math.max(0, end - start + 1) }
  if (request.headers.range === undefined || end < start) response.writeHead(200, headers)
  else response.writeHead(206, { ...headers, 'content-range': `bytes ${start}-${end}/${size}` })
  const chunks =
    end - start > smallBlobBytes
      ? transfers.bandwidth.paced(priorityOf(request), opened.chunks)
      : opened.chunks
  await pipeline(chunks, response).catch(() => response.destroy())
}
