import { passesByItself, ProblemError } from '../../contract/api/problem.ts'
import { retryDelay } from '../../contract/api/retry-delay.ts'

export type Sleep = (ms: number, signal?: AbortSignal) => Promise<void>

/** Resolves after `ms`, at once when `signal` aborts: the caller looks at the signal itself. */
export const sleep: Sleep = (ms, signal) =>
  new Promise((resolve) => {
    if (signal?.aborted) return resolve()
    const done = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', done)
      resolve()
    }
    const timer = setTimeout(done, ms)
    signal?.addEventListener('abort', done)
  })

/** Returns the retry delay in ms: 400, 800, 1600 and so on, up to 8000. */
export const backOff = (failures: number): number => retryDelay(failures, { first: 400, longest: 8000 })

/** The agent that serves the console did not respond. */
export class NoResponseError extends ProblemError {
  constructor(message: string, options: { hint: string; cause: unknown }) {
    super('node_unreachable', message, options)
  }
}

export const isTransient = (error: unknown): error is ProblemError =>
  error instanceof NoResponseError || passesByItself(error)

export interface RetryOptions {
  readonly attempts: number
  readonly signal?: AbortSignal | undefined
  readonly sleep?: Sleep
}

export async function withRetry<T>(operation: () => Promise<T>, options: RetryOptions): Promise<T> {
  for (let failures = 0; ; failures++)
    try {
      return await operation()
    } catch (error) {
      if (!isTransient(error) || failures + 1 >= options.attempts || options.signal?.aborted) throw error
      await (options.sleep ?? sleep)(backOff(failures), options.signal)
    }
}
