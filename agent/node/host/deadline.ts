import { setTimeout as delay } from 'node:timers/promises'

/** Returns the result of the promise. Throws an error that names `who` if it takes longer than `ms`. */
export async function within<T>(ms: number, promise: Promise<T>, who: string): Promise<T> {
  const answered = new AbortController()
  const late = delay(ms, undefined, { signal: answered.signal }).then(() => {
    throw new Error(`${who} did not respond within ${ms / 1000} s`)
  })
  // The timer is aborted if the promise settles first.
  late.catch(() => undefined)
  try {
    return await Promise.race([promise, late])
  } finally {
    answered.abort()
  }
}
