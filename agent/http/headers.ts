import type { FastifyRequest } from 'fastify'
import { invalidField } from '../../contract/index.ts'

/** Returns the resource version in the If-Match header, or undefined if it is absent or `*`. */
export function ifMatch({ headers }: FastifyRequest): number | undefined {
  const header = headers['if-match']
  if (header === undefined || header === '*') return undefined
  const match = /^"(\d{1,15})"$/.exec(header)
  if (match) return Number(match[1])
  throw wrong('if-match', 'expected a single ETag from an earlier response')
}

export function idempotencyKey({ headers }: FastifyRequest): string | undefined {
  const header = headers['idempotency-key']
  if (header === undefined) return undefined
  if (typeof header === 'string' && /^[\x21-\x7e]{1,200}$/.test(header)) return header
  throw wrong('idempotency-key', 'expected 1 to 200 printable ASCII characters without spaces')
}

/** Returns the Last-Event-ID header, or undefined if there is none. */
export function lastEventId({ headers }: FastifyRequest): string | undefined {
  const header = headers['last-event-id']
  return typeof header === 'string' && header !== '' ? header : undefined
}

const wrong = (name: string, message: string) => invalidField(`/header/${name}`, message)
