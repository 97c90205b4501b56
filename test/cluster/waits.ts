// Measures what users notice under load. An election is not a fault, but a request that fails or waits too long is.
import { setTimeout as delay } from 'node:timers/promises'

/** No request may wait longer than this, even during an election. */
export const maxWaitMs = 5000

/** Repeats each request until `work` has ended, and returns the longest wait in ms. Throws if a request or the work fails. */
export async function longestWait(
  requests: readonly (() => Promise<unknown>)[],
  work: () => Promise<unknown>,
): Promise<number> {
  const ended = new AbortController()
  let longest = 0
  async function repeat(request: () => Promise<unknown>): Promise<void> {
    while (!ended.signal.aborted) {
      const began = performance.now()
      await request()
      longest = Math.max(longest, performance.now() - began)
      await delay(100, undefined, { signal: ended.signal }).catch(() => undefined)
    }
  }
  // The work always runs to its end, so that it cannot disturb the next test.
  const results = await Promise.allSettled([...requests.map(repeat), work().finally(() => ended.abort())])
  for (const result of results) if (result.status === 'rejected') throw result.reason
  return longest
}
