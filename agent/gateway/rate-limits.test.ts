import { expect, it } from 'vitest'
import type { Limits } from '../../contract/index.ts'
import { RateLimited } from '../api/access/back-off.ts'
import { cluster } from '../cluster/testing/replica.ts'
import { RateLimits } from './rate-limits.ts'

function limited(limits: Partial<Limits>) {
  const replica = cluster([1])
  const set = (subject: string, change: Partial<Limits>) =>
    replica.do({ type: 'quota.put', subject, change: { limits: change } })
  set('user:*', limits)
  const clock = { ms: 0 }
  const rates = new RateLimits(
    () => replica.state,
    () => clock.ms,
  )
  /** Sends a request, and returns its Retry-After, or 0 if it was admitted. */
  const wait = (user: string, owner?: string): number => {
    try {
      rates.admit(user, owner)
      return 0
    } catch (error) {
      if (error instanceof RateLimited) return error.retryAfter
      throw error
    }
  }
  return { rates, clock, wait, set }
}

it('allows a user a burst of inference requests up to the per-minute limit, then a steady rate', () => {
  const { rates, clock, wait } = limited({ requests_per_minute: 3 })
  expect([wait('ana'), wait('ana', 'ben'), wait('ana', 'eve'), wait('ana'), wait('ben')]).toEqual([
    0, 0, 0, 20, 0,
  ])
  expect(() => rates.admit('ana', undefined)).toThrow('limited to 3 requests per minute')
  clock.ms += 20_000
  expect([wait('ana'), wait('ana')]).toEqual([0, 20])
})

it('rejects inference requests until a user is back under the LLM tokens-per-minute limit', () => {
  const { rates, clock, wait } = limited({ tokens_per_minute: 600 })
  rates.charge('ana/ben', 699)
  expect(wait('ana', 'ben')).toBe(10)
  clock.ms += 10_000
  expect(wait('ana', 'ben')).toBe(0)
})

it('blocks a user who far exceeds the LLM token rate limit for at most an hour', () => {
  const { rates, wait } = limited({ tokens_per_minute: 600 })
  rates.charge('ana/eve', 20_000_000)
  expect([wait('ana', 'eve'), wait('ana', 'ben'), wait('ana')]).toEqual([3541, 0, 0])
})

it("applies a serving endpoint's changed rate limit immediately", () => {
  const { wait, set } = limited({ requests_per_minute: 0 })
  expect(wait('ana')).toBe(60)
  set('user:ana', { requests_per_minute: null })
  expect([wait('ana'), wait('ben')]).toEqual([0, 60])
  expect(() => set('cluster', { tokens_per_minute: 5 })).toThrow()
})
