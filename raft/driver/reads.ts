import type { Env } from './env.ts'
import { RaftError, type Index } from '../core/types.ts'

interface Waiter {
  readonly resolve: (index: Index) => void
  readonly reject: (e: Error) => void
  readonly deadline: number
  done: boolean
}

interface Round {
  readonly waiters: readonly Waiter[]
  /** When to retry, or Infinity if the round has already been retried. */
  retryAt: number
}

/**
 * Tracks this process's read barriers. They are grouped into rounds with unique IDs, and resolve when the read index
 * is applied.
 */
export class Reads {
  readonly #env: Env
  readonly #retryMs: number
  readonly #ask: (id: string) => boolean
  readonly #prefix: string
  #counter = 0
  #waiting: Waiter[] = []
  readonly #rounds = new Map<string, Round>()
  /** Confirmed, not yet applied here. */
  #confirmed: { index: Index; waiters: readonly Waiter[] }[] = []

  constructor(env: Env, retryMs: number, ask: (id: string) => boolean) {
    this.#env = env
    this.#retryMs = retryMs
    this.#ask = ask
    // A random prefix ensures that a response from before a restart matches no round.
    this.#prefix = Math.floor(env.random() * 2 ** 48).toString(36)
  }

  barrier(timeoutMs: number): Promise<Index> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject, deadline: this.#env.now() + timeoutMs, done: false })
    })
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0
  }

  /** Starts a round for all waiting callers. Later callers need a later round. */
  flush(): void {
    this.#waiting = this.#waiting.filter((w) => !w.done)
    if (this.#waiting.length === 0) return
    const id = `${this.#prefix}.${this.#counter++}`
    if (!this.#ask(id)) return
    this.#rounds.set(id, { waiters: this.#waiting, retryAt: this.#env.now() + this.#retryMs })
    this.#waiting = []
  }

  onRead(id: string, index: Index, applied: Index): void {
    const round = this.#rounds.get(id)
    if (!round) return
    this.#rounds.delete(id)
    this.#confirmed.push({ index, waiters: round.waiters })
    this.onApplied(applied)
  }

  onApplied(applied: Index): void {
    if (this.#confirmed.length === 0) return
    const rest = this.#confirmed.filter(({ index }) => index > applied)
    const done = this.#confirmed.filter(({ index }) => index <= applied)
    this.#confirmed = rest
    for (const { index, waiters } of done) for (const w of waiters) this.#finish(w)?.resolve(index)
  }

  /**
   * Retries under a new ID, because messages can be lost and a deposed leader does not respond. A response to the old
   * ID still counts, so that reads also complete when responses are slow.
   */
  retry(all: boolean): void {
    const now = this.#env.now()
    for (const [id, round] of this.#rounds) {
      const left = round.waiters.filter((w) => !w.done)
      if (!left.length) this.#rounds.delete(id)
      if (!left.length || round.retryAt === Infinity || (!all && round.retryAt > now)) continue
      round.retryAt = Infinity
      this.#waiting.push(...left)
    }
  }

  /** Expires overdue barriers and retries unanswered rounds. Call it on each tick. */
  tick(): void {
    const now = this.#env.now()
    for (const w of this.#all())
      if (w.deadline <= now) this.#fail(w, new RaftError('no_leader', 'no leader confirmed the read in time'))
    this.#waiting = this.#waiting.filter((w) => !w.done)
    this.retry(false)
  }

  *#all(): Generator<Waiter> {
    yield* this.#waiting
    for (const { waiters } of this.#rounds.values()) yield* waiters
    for (const { waiters } of this.#confirmed) yield* waiters
  }

  stop(error: Error): void {
    const all = [...this.#all()]
    this.#waiting = []
    this.#rounds.clear()
    this.#confirmed = []
    for (const w of all) this.#fail(w, error)
  }

  #fail(w: Waiter, error: Error): void {
    this.#finish(w)?.reject(error)
  }

  #finish(w: Waiter): Waiter | undefined {
    if (w.done) return undefined
    w.done = true
    return w
  }
}
