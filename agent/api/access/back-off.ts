import { retryDelay } from '../../../contract/api/retry-delay.ts'
import { ProblemError } from '../../../contract/index.ts'

/** A `rate_limited` problem with the number of seconds to wait before retrying. */
export class RateLimited extends ProblemError {
  readonly retryAfter: number
  constructor(detail: string, retryAfter: number) {
    super('rate_limited', detail)
    this.retryAfter = retryAfter
  }
}

interface Failures {
  count: number
  until: number
  forgetAt: number
}

interface BackOffPolicy {
  /** The number of failures before delays begin. */
  readonly free: number
  /** The longest wait, ms. */
  readonly longest: number
}

/** The limit for one user at one address. */
const ofPair: BackOffPolicy = { free: 5, longest: 60_000 }
/** The limit for all users at one address. A whole office may share an address. */
const ofAddress: BackOffPolicy = { free: 500, longest: 10_000 }
/** The limit for one user from all addresses, against distributed guessing. */
const ofUser: BackOffPolicy = { free: 50, longest: 10_000 }
const keepMs = 15 * 60_000
const most = 30_000

/**
 * Slows down password guessing without locking anyone out. Failures are counted per user and address, so that one
 * user's mistakes do not delay others behind the same address. Higher thresholds apply per address and per user, except
 * for users who have logged in from that address before. No delay exceeds one minute.
 */
export class BackOff {
  readonly #now: () => number
  readonly #failures = new Map<string, Failures>()

  constructor(now: () => number) {
    this.#now = now
  }

  /**
   * Throws RateLimited while this user must wait. `isKnown` says whether they have logged in from this address before.
   */
  check(user: string, address: string, isKnown: () => boolean = () => false): void {
    this.#check(pairOf(user, address), 'Too many failed logins')
    const byAddress = `address\n${address}`
    const byUser = `user\n${user}`
    if (this.#waits(byAddress) <= 0 && this.#waits(byUser) <= 0) return
    if (isKnown()) return
    this.#check(byAddress, 'Too many failed logins from your address')
    this.#check(byUser, 'Too many failed logins for this user')
  }

  failed(user: string, address: string): void {
    const now = this.#now()
    this.#count(pairOf(user, address), now, ofPair)
    this.#count(`address\n${address}`, now, ofAddress)
    this.#count(`user\n${user}`, now, ofUser)
    this.#forget(now)
  }

  succeeded(user: string, address: string): void {
    this.#failures.delete(pairOf(user, address))
  }

  #waits(key: string): number {
    return (this.#failures.get(key)?.until ?? 0) - this.#now()
  }

  #check(key: string, why: string): void {
    const wait = this.#waits(key)
    if (wait <= 0) return
    const seconds = Math.ceil(wait / 1000)
    throw new RateLimited(`${why}. Try again in ${seconds} s.`, seconds)
  }

  #count(key: string, now: number, { free, longest }: BackOffPolicy): void {
    const known = this.#failures.get(key)
    const count = known && known.forgetAt > now ? known.count + 1 : 1
    const delay = count < free ? 0 : retryDelay(count - free, { first: 1000, longest })
    this.#failures.delete(key)
    this.#failures.set(key, { count, until: now + delay, forgetAt: now + keepMs })
  }

  /** The map is ordered by last failure, oldest first. */
  #forget(now: number): void {
    for (const [key, { forgetAt }] of this.#failures) {
      if (forgetAt > now && this.#failures.size <= most) return
      this.#failures.delete(key)
    }
  }
}

const pairOf = (user: string, address: string) => `both\n${user}\n${address}`

/** Limits the number of requests per address per minute. */
export class Rate {
  readonly #now: () => number
  readonly #most: number
  #minute = 0
  readonly #counts = new Map<string, number>()

  constructor(now: () => number, most: number) {
    this.#now = now
    this.#most = most
  }

  /** Counts a request. Throws RateLimited when the address is over the limit. */
  count(address: string): void {
    const now = this.#now()
    const minute = Math.floor(now / 60_000)
    if (minute !== this.#minute) this.#counts.clear()
    this.#minute = minute
    const count = (this.#counts.get(address) ?? 0) + 1
    this.#counts.set(address, count)
    if (count <= this.#most) return
    const seconds = Math.max(1, Math.ceil(((minute + 1) * 60_000 - now) / 1000))
    throw new RateLimited(`Too many logins from your address. Try again in ${seconds} s.`, seconds)
  }
}
