import { z } from 'zod'
import { parseJson } from '../../contract/grammar/json.ts'
import { ProblemError, Sha256 } from '../../contract/index.ts'
import { parseAddress } from '../net/host-port.ts'

/** The contents of a join token: the cluster's addresses, its CA fingerprint and a single-use secret. */
export interface JoinTicket {
  /** HOST:PORT of agents, tried in order. */
  readonly addresses: readonly string[]
  /** The SHA-256 (hex) of the cluster's CA certificate (DER). The secret is sent only to agents that match it. */
  readonly ca_sha256: string
  readonly secret: string
}

const Address = z.string().refine((address) => parseAddress(address) !== undefined, 'expected HOST:PORT')
const Ticket = z.object({
  addresses: z.array(Address).min(1).max(64),
  ca_sha256: Sha256,
  secret: z.string().min(16).max(256),
})
const prefix = 'sdcj1.'
const hint = 'Copy the complete token printed by `submarine cluster token`, or create a new one.'

export function encodeJoinToken(ticket: JoinTicket): string {
  const { addresses, ca_sha256, secret } = Ticket.parse(ticket)
  return prefix + Buffer.from(JSON.stringify({ addresses, ca_sha256, secret })).toString('base64url')
}

/** Parses a join token. Throws ProblemError `invalid_request`, whose message never contains the token. */
export function parseJoinToken(token: string): JoinTicket {
  const text = token.trim()
  const wrong = (why: string) => new ProblemError('invalid_request', `The join token ${why}.`, { hint })
  if (!text.startsWith(prefix)) {
    if (/^sdcj\d+\./.test(text)) throw wrong('requires a newer version of the agent')
    throw wrong(`does not start with "${prefix}"`)
  }
  const body = text.slice(prefix.length)
  if (body.length > 16_384 || !/^[A-Za-z0-9_-]+$/.test(body)) throw wrong('contains invalid characters')
  const value = parseJson(Buffer.from(body, 'base64url').toString('utf8'))
  if (value === undefined) throw wrong('is truncated or corrupt')
  const parsed = Ticket.safeParse(value)
  if (parsed.success) return parsed.data
  const fields = parsed.error.issues.map((issue) => `${issue.path.join('.')}: ${issue.message}`)
  throw wrong(`is corrupt (${fields.join('; ')})`)
}
