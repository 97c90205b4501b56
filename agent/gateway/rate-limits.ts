import { counted } from '../../contract/index.ts'
import { RateLimited } from '../api/access/back-off.ts'
import { quotaOf } from '../state/quotas/fair-share.ts'
import type { State } from '../state/state.ts'

/**
 * Names what is limited: `USER` for requests, and `USER/OWNER` for tokens. Replicas report the tokens, so each owner has
 * a separate account. A false report then blocks only the endpoints of the user who is responsible for it.
 */
type Account = string
export type Charges = readonly (readonly [Account, number])[]

const minuteMs = 60_000
/** However large a response was, it blocks further ones for at most this long. */
const maxDebtMinutes = 60

/** Limits each user's requests and tokens per minute with leaky buckets, which hold one minute's worth. */
export class RateLimits {
  readonly #state: () => Pick<State, 'quotas'>
  readonly #clock: () => number
  readonly #buckets = new Map<Account, { level: number; at: number }>()
  readonly #unshared = new Map<Account, number>()

  constructor(state: () => Pick<State, 'quotas'>, clock = () => performance.now()) {
    this.#state = state
    this.#clock = clock
  }

  /** Counts a request, or throws RateLimited. `owner` is the endpoint's owner, if the endpoint reports tokens. */
  admit(user: string, owner: string | undefined): void {
    if (owner !== undefined) this.#check(`${user}/${owner}`, 'token')
    this.#check(user, 'request')
    this.charge(user, 1)
  }

  charge(account: Account, amount: number): void {
    if (this.#fill(account, amount)) this.#unshared.set(account, (this.#unshared.get(account) ?? 0) + amount)
  }

  /** Returns this gateway's charges since the last call, for the other gateways, and drops the empty buckets. */
  takeCharges(): Charges {
    for (const account of this.#buckets.keys())
      if (!this.#level(account, this.#limit(account) ?? 0)) this.#buckets.delete(account)
    const charges = [...this.#unshared]
    this.#unshared.clear()
    return charges
  }

  addCharges(charges: Charges): void {
    for (const [account, amount] of charges) this.#fill(account, amount)
  }

  #limit(account: Account): number | null {
    const [user, owner] = account.split('/')
    const limits = quotaOf(this.#state(), `user:${user}`)?.limits
    return (owner === undefined ? limits?.requests_per_minute : limits?.tokens_per_minute) ?? null
  }

  #level(account: Account, limit: number): number {
    const { level = 0, at = 0 } = this.#buckets.get(account) ?? {}
    return Math.max(0, Math.min(level, limit * maxDebtMinutes) - ((this.#clock() - at) * limit) / minuteMs)
  }

  #fill(account: Account, amount: number): boolean {
    const limit = this.#limit(account)
    if (limit) this.#buckets.set(account, { level: this.#level(account, limit) + amount, at: this.#clock() })
    return !!limit
  }

  #check(account: Account, unit: string): void {
    const limit = this.#limit(account)
    if (limit === null) return
    const excess = this.#level(account, limit) + 1 - limit
    if (excess <= 0) return
    const seconds = limit ? Math.ceil((excess * 60) / limit) : 60
    const next = limit ? ` The next request is allowed in ${counted(seconds, 'second')}.` : ''
    throw new RateLimited(`Your quota is limited to ${counted(limit, unit)} per minute.${next}`, seconds)
  }
}
