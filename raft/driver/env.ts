import { randomBytes } from 'node:crypto'

/** The driver's source of time and randomness. A simulation passes its own. */
export interface Env {
  /** Returns the time of a monotonic clock, in milliseconds. */
  now(): number
  /** Returns a random number in [0, 1). */
  random(): number
  /** Calls `f` after `ms` milliseconds. Returns a function that cancels the call. */
  after(ms: number, f: () => void): () => void
  /** Calls `f` after the input that is already waiting, so that all of that input is handled as one batch. */
  defer(f: () => void): void
}

/** The clock, timers and randomness of this process. */
export const systemEnv: Env = {
  now: () => performance.now(),
  random: () => randomBytes(6).readUIntBE(0, 6) / 2 ** 48,
  after(ms, f) {
    const timer = setTimeout(f, ms)
    return () => clearTimeout(timer)
  },
  defer: (f) => void setImmediate(f),
}
