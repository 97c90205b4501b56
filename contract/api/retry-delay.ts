/** An exponential back-off. `first` and `longest` have the same unit, usually ms. */
export interface RetryDelays {
  readonly first: number
  /** Default: no limit. */
  readonly longest?: number
  /** Each delay is this many times the previous one. Default: 2. */
  readonly factor?: number
}

/**
 * Returns the delay that follows `retries` earlier delays, in the unit of `first`. The replicated state depends on the
 * results, so they must not change between versions.
 */
export function retryDelay(retries: number, { first, longest = Infinity, factor = 2 }: RetryDelays): number {
  // Cap the exponent: 0 * Infinity is NaN, and an invalid date would crash every agent that applies the entry.
  return Math.min(first * factor ** Math.min(retries, 30), longest)
}
