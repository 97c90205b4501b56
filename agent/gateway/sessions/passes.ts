import { ProblemError } from '../../../contract/index.ts'
import type { ServiceDeps } from '../../api/context.ts'

interface Ticket {
  readonly session: string
  readonly page: string
  readonly token: string
  readonly expires: number
}

const ticketMs = 5 * 60_000
const mostCached = 10_000
const contextOf = (what: string) => `login:session:${what}`

/**
 * Lets a browser into a session without a second login. A link carries a ticket, which is exchanged for a cookie. Both
 * hold the user's token in encrypted form (see `passKeys`), so they stop working when that token does.
 */
export class Passes {
  readonly #keys: Pick<ServiceDeps, 'seal' | 'open'>
  readonly #used = new Set<string>()
  readonly #tokens = new Map<string, string>()

  constructor(keys: Pick<ServiceDeps, 'seal' | 'open'>) {
    this.#keys = keys
  }

  issue(ticket: Omit<Ticket, 'expires'>): Promise<string> {
    const unique = { ...ticket, expires: Date.now() + ticketMs, nonce: crypto.randomUUID() }
    return this.#keys.seal(JSON.stringify(unique), contextOf('ticket'))
  }

  /** Returns a ticket's content and its cookie. Throws ProblemError `unauthenticated`. */
  async redeem(sealed: string): Promise<Ticket & { cookie: string }> {
    const text = await this.#keys.open(sealed, contextOf('ticket')).catch(() => 'null')
    const ticket = JSON.parse(text) as Ticket | null
    if (!ticket || ticket.expires < Date.now() || this.#used.has(text))
      throw new ProblemError('unauthenticated', 'This link has expired, or was already used.')
    this.#used.add(text)
    setTimeout(() => this.#used.delete(text), ticket.expires - Date.now() + 1000).unref()
    return { ...ticket, cookie: await this.#keys.seal(ticket.token, contextOf(ticket.session)) }
  }

  /** Returns the token in a session's cookie, or "" if it is not valid. Only voters have the key, so results are cached. */
  async tokenIn(cookie: string, session: string): Promise<string> {
    const key = `${session} ${cookie}`
    const token = this.#tokens.get(key) ?? (await this.#keys.open(cookie, contextOf(session)).catch(() => ''))
    if (this.#tokens.size >= mostCached) this.#tokens.clear()
    if (token) this.#tokens.set(key, token)
    return token
  }
}
