import type { Http2ServerResponse } from 'node:http2'
import { Readable } from 'node:stream'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { parse as parseRange } from 'range-parser'
import { attachmentCsp } from '../../contract/api/csp.ts'
import type { ByteRange, FileReply } from '../api/handlers.ts'

/** Sends a file, or the requested range of it. */
export async function sendFile(
  request: FastifyRequest,
  reply: FastifyReply,
  file: FileReply,
): Promise<unknown> {
  const etag = file.etag && `"${file.etag}"`
  const digest = file.etag && !file.lacksDigest && Buffer.from(file.etag, 'hex').toString('base64')
  reply.headers({
    ...(digest && { 'repr-digest': `sha-256=:${digest}:` }),
    'accept-ranges': file.bytes === undefined ? 'none' : 'bytes',
    'content-disposition': file.attachment ? disposition(file.name) : 'inline',
    ...(file.attachment && { 'content-security-policy': attachmentCsp }),
    ...(etag ? { etag, 'cache-control': 'private, no-cache' } : {}),
  })
  if (etag && matches(request.headers['if-none-match'], etag)) return reply.status(304).send()
  if (file.bytes === undefined) return sendBody(reply.type(file.type), await file.open())
  return sendPart(request, reply, file, file.bytes, etag)
}

async function sendPart(
  request: FastifyRequest,
  reply: FastifyReply,
  file: FileReply,
  bytes: number,
  etag: string | undefined,
): Promise<unknown> {
  const range = rangeOf(request, bytes, etag)
  if (range === 'unsatisfiable') return reply.status(416).header('content-range', `bytes */${bytes}`).send()
  const { start, end } = range ?? { start: 0, end: bytes - 1 }
  if (range) reply.status(206).header('content-range', `bytes ${start}-${end}/${bytes}`)
  reply.type(file.type).header('content-length', end - start + 1)
  // Always send a stream, because Fastify sets Content-Length to 0 if there is no payload.
  const isEmpty = bytes === 0 || request.method === 'HEAD'
  return sendBody(reply, isEmpty ? Readable.from([]) : await file.open(range))
}

/** Fastify does not close the body if an HTTP/2 client has already left. */
function sendBody(reply: FastifyReply, body: Readable): unknown {
  if (!(reply.raw as unknown as Partial<Http2ServerResponse>).stream?.destroyed) return reply.send(body)
  body.destroy()
  return reply.send()
}

/** The bit of range-parser's result code that marks a malformed header. */
const invalidRange = 1

/** Parses a Range header (RFC 9110 §14). Multiple ranges or an unknown unit select the whole file. */
function rangeOf(
  { headers, method }: FastifyRequest,
  bytes: number,
  etag: string | undefined,
): ByteRange | 'unsatisfiable' | undefined {
  const condition = headers['if-range']
  if (method !== 'GET' || (condition !== undefined && condition !== etag)) return undefined
  const header = headers.range ?? ''
  const { code, type, ranges } = parseRange(bytes, header)
  if (type !== 'bytes' || code & invalidRange || header.includes(',')) return undefined
  return ranges[0] ?? 'unsatisfiable'
}

function matches(header: string | undefined, etag: string): boolean {
  return (
    header?.split(',').some((each) => each.trim().replace(/^W\//, '') === etag || each.trim() === '*') ??
    false
  )
}

/** Returns a Content-Disposition header with an ASCII and a UTF-8 file name (RFC 6266). */
export function disposition(name: string): string {
  const plain = name.replaceAll(/[^\x20-\x7e]|["\\%]/g, '_')
  const encoded = encodeURIComponent(name).replaceAll(
    /['()*]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  )
  return `attachment; filename="${plain}"; filename*=UTF-8''${encoded}`
}
