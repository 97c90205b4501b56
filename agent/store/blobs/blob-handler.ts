import type { IncomingMessage, ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { ProblemError } from '../../../contract/index.ts'
import type { PeerHandler } from '../../cluster/cluster.ts'
import type { LocalBlobs } from './local-blobs.ts'
import { unlessAborted } from '../peer-io.ts'

/** Computing the block sums of a large file takes longer than a peer waits. The peer asks again. */
const answerMs = 3000

/** Serves `/blobs/<sha256>` to other agents. `x-size` is always the size of the whole file. */
export function blobHandler(local: LocalBlobs): PeerHandler {
  return async (_from, request, response) => {
    const sha256 = /^\/blobs\/([0-9a-f]{64})$/.exec(request.url ?? '')?.[1]
    if (sha256 === undefined) throw new ProblemError('not_found')
    switch (request.method) {
      case 'HEAD':
        response.writeHead(200, { 'x-size': held(local, sha256) }).end()
        return
      case 'GET':
        return answer(local, sha256, request, response)
      case 'PUT': {
        // A 2xx response guarantees that the file is verified and on disk.
        const { bytes } = await local.put(request, { sha256 })
        response.writeHead(201, { 'content-type': 'application/json' }).end(JSON.stringify({ bytes }))
        return
      }
      default:
        throw new ProblemError('unsupported')
    }
  }
}

/** Returns a file's size. It also touches the file, because the caller may now count it as a replica. */
function held(local: LocalBlobs, sha256: string): number {
  const size = local.touch(sha256)
  if (size === undefined) throw new ProblemError('not_found', `File ${sha256} not found on this agent.`)
  return size
}

async function answer(
  local: LocalBlobs,
  sha256: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  held(local, sha256)
  const rangeMatch = /^bytes=(\d+)-(\d*)$/.exec(request.headers.range ?? 'bytes=0-')
  if (!rangeMatch)
    throw new ProblemError('invalid_request', 'Invalid range: expected a range such as bytes=0-99.')
  const [start, last] = [Number(rangeMatch[1]), rangeMatch[2] ? Number(rangeMatch[2]) : Infinity]
  const opening = local.open(sha256, { start, end: last, unverified: 'x-unverified' in request.headers })
  const opened = await unlessAborted(opening, AbortSignal.timeout(answerMs))
  if (!opened) throw new ProblemError('busy', `File ${sha256} is being verified.`)
  const [size, end] = [opened.bytes, Math.min(last, opened.bytes - 1)]
  const headers = { 'x-size': size, 'content-length': Math.max(0, end - start + 1) }
  if (request.headers.range === undefined || end < start) response.writeHead(200, headers)
  else response.writeHead(206, { ...headers, 'content-range': `bytes ${start}-${end}/${size}` })
  await pipeline(opened.chunks, response).catch(() => response.destroy())
}
