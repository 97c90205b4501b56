import type { IncomingMessage, ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { ProblemError } from '../../../contract/index.ts'
import type { PeerHandler } from '../../cluster-interface/cluster.ts'
import { newline } from '../disk.ts'
import { streamOf } from '../peer-io.ts'
import type { Placed, StreamFile } from './stream-file.ts'
import { type LocalStreams, parseStreamName } from './local-streams.ts'

/** Serves `/streams/<task>/<attempt>.<kind>` to other agents. */
export function streamHandler(local: LocalStreams, beatMs: number): PeerHandler {
  return async (_from, request, response) => {
    const url = new URL(request.url ?? '', 'http://peer')
    const key = parseStreamName(url.pathname.replace(/^\/streams\//, ''))
    if (!key) throw new ProblemError('not_found')
    if (request.method === 'PUT') {
      const placed = await put(local, await local.file(key), url.searchParams, request)
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(placed))
      return
    }
    // A follower need not poll for a task's first output. The wait must end before its request times out.
    const file = await (url.searchParams.has('follow') ? local.awaitStream(key, 2 * beatMs) : local.find(key))
    if (!file) throw new ProblemError('not_found', 'Stream not found on this agent.')
    if (request.method === 'HEAD') {
      response.writeHead(200, { ...describe(file), 'x-tail': await file.tailDigest(file.size) }).end()
      return
    }
    if (request.method !== 'GET') throw new ProblemError('unsupported')
    if (file.isDamaged && url.searchParams.has('whole')) throw new ProblemError('data_damaged')
    await get(file, url.searchParams, response, beatMs)
  }
}

function describe(file: StreamFile) {
  return { 'x-size': file.size, ...(file.sealed ? { 'x-sealed': file.sealed.sha256 } : {}) }
}

/**
 * `?offset=N` writes the body at that offset. `truncate=1` first discards what follows, and `sync=1` responds only after
 * an fsync. `?seal=SHA256&size=N` seals the replica if it matches. Responds with `Placed`.
 */
async function put(
  local: LocalStreams,
  file: StreamFile,
  query: URLSearchParams,
  body: IncomingMessage,
): Promise<Placed> {
  const seal = query.get('seal')
  if (seal !== null) {
    const sealed = await file.seal({ sha256: seal, bytes: integer(query, 'size') })
    body.resume()
    return { accepted: sealed !== undefined, size: file.size }
  }
  local.checkSpace('copies')
  let at = integer(query, 'offset')
  if (query.has('truncate')) await file.truncate(at)
  let placed = await file.appendAt(at, Buffer.alloc(0))
  for await (const chunk of body.iterator({ destroyOnReturn: false })) {
    // Drain the rest of a rejected body, so that the sender receives the response.
    if (!placed.accepted) continue
    placed = await file.appendAt(at, chunk as Buffer)
    at += (chunk as Buffer).length
  }
  if (placed.accepted && query.has('sync')) await file.sync()
  return placed
}

/**
 * Reads from `?from=N` or `?tail=N`, up to `before=N`. `follow=1` continues until the stream is sealed, with empty lines
 * as keep-alives. With `live=1`, a line that is an array holds the live rows. Neither kind of line is part of the
 * stream. `x-from` is the offset at which the body begins.
 */
async function get(file: StreamFile, query: URLSearchParams, response: ServerResponse, beatMs: number) {
  const before = query.has('before') ? integer(query, 'before') : undefined
  const from = query.has('tail')
    ? await file.tailStart(integer(query, 'tail'), before)
    : integer(query, 'from')
  await file.checkStart(from)
  if (before !== undefined) await file.checkStart(before)
  const headers = { ...describe(file), 'x-from': from, 'content-type': 'application/jsonl' }
  const end = Math.min(file.size, before ?? Infinity)
  const live = query.has('live')
  if (query.has('follow')) {
    response.writeHead(200, headers).flushHeaders()
    const body = streamOf((signal) => following(file, from, { signal, beatMs, live }))
    return pipeline(body, response).catch(() => response.destroy())
  }
  const rows = live ? file.live : ''
  response.writeHead(200, { ...headers, 'content-length': Math.max(0, end - from) + Buffer.byteLength(rows) })
  return pipeline(
    streamOf(() => bytesAndRows(file, from, end, rows)),
    response,
  ).catch(() => response.destroy())
}

/** Yields a part of a stream, and then `rows`: its live rows, or nothing if empty. */
export async function* bytesAndRows(
  file: StreamFile,
  from: number,
  end: number,
  rows: string,
): AsyncGenerator<Buffer> {
  yield* file.bytes(from, end)
  if (rows) yield Buffer.from(rows)
}

/** Yields bytes as they are appended. Ends when the stream is sealed, truncated or deleted. */
export async function* following(
  file: StreamFile,
  from: number,
  { signal, beatMs, live }: { signal?: AbortSignal; beatMs?: number; live?: boolean } = {},
): AsyncGenerator<Buffer> {
  let at = from
  let whole = true
  let rows: string | undefined
  while (!signal?.aborted && !file.gone) {
    for await (const block of file.bytes(at, file.size)) {
      at += block.length
      whole = block.at(-1) === newline
      yield block
      if (signal?.aborted) return
    }
    if (at < file.size) continue
    if (live && whole && rows !== file.live) {
      yield Buffer.from((rows = file.live))
      continue
    }
    if (file.sealed || at > file.size) return
    await file.changed(signal, beatMs)
    // Send keep-alives only between records, because a newline would split a record.
    if (beatMs !== undefined && at === file.size && whole) yield Buffer.from('\n')
  }
}

function integer(query: URLSearchParams, name: string): number {
  const value = query.get(name) ?? ''
  if (!/^\d{1,15}$/.test(value))
    throw new ProblemError('invalid_request', `Parameter ${name} must be a whole number.`)
  return Number(value)
}
