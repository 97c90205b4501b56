import { type Actor, actorName, ProblemError } from '../../../contract/index.ts'
import type { State } from '../../state/state.ts'

interface Held {
  used: number
  readonly waiting: Set<() => void>
}

/** Unlike other errors with the code `limit_exceeded`, this one ends by itself, so a retry can succeed. */
export class SlotsExceeded extends ProblemError {}

/** Limits how much of something each user holds on this agent, so that no user can use up the share of another. */
export class UserSlots {
  readonly #limit: number
  readonly #what: string
  readonly #mostWaiting: number
  readonly #held = new Map<string, Held>()

  /** `what` completes the sentence "A user can have at most N …". `mostWaiting` is the length of the queue for `wait`. */
  constructor(limit: number, what: string, mostWaiting = 0) {
    this.#limit = limit
    this.#what = what
    this.#mostWaiting = mostWaiting
  }

  /** Takes slots and returns the function that releases them. Throws ProblemError `limit_exceeded`. */
  take(user: Actor | string, count = 1): () => void {
    const key = keyOf(user)
    const held = this.#held.get(key) ?? { used: 0, waiting: new Set() }
    if (held.used + count > this.#limit) throw this.#exceeded()
    held.used += count
    this.#held.set(key, held)
    let isReleased = false
    return () => {
      if (isReleased) return
      isReleased = true
      held.used -= count
      const [next] = held.waiting
      if (next) next()
      else if (held.used === 0) this.#held.delete(key)
    }
  }

  /** Like `take` for one slot, but waits for it unless the queue is full. Rejects when `signal` aborts first. */
  async wait(user: Actor | string, signal?: AbortSignal): Promise<() => void> {
    signal?.throwIfAborted()
    const held = this.#held.get(keyOf(user))
    if (!held || held.used < this.#limit) return this.take(user)
    if (held.waiting.size >= this.#mostWaiting) throw this.#exceeded()
    return new Promise((resolve, reject) => {
      const admit = () => {
        held.waiting.delete(admit)
        resolve(this.take(user))
      }
      held.waiting.add(admit)
      signal?.addEventListener('abort', () => held.waiting.delete(admit) && reject(signal.reason as Error), {
        once: true,
      })
    })
  }

  /** Runs `work` in one slot. */
  async run<T>(user: Actor | string, work: () => Promise<T>): Promise<T> {
    const release = await this.wait(user)
    try {
      return await work()
    } finally {
      release()
    }
  }

  #exceeded(): ProblemError {
    return new SlotsExceeded(
      'limit_exceeded',
      `A user can have at most ${this.#limit + this.#mostWaiting} ${this.#what}.`,
      {
        hint: 'Wait for one to finish or close one, then try again.',
      },
    )
  }
}

/** Returns one key for a user and all their tasks, so that more tasks do not give a larger share. */
export const ownerOf = ({ workloads }: State, actor: Actor): string =>
  actor.kind === 'task' ? `user:${workloads.get(actor.workload)?.owner}` : actorName(actor)

/** The tasks of one experiment count together. */
const keyOf = (user: Actor | string): string =>
  typeof user === 'string' ? user : user.kind === 'task' ? user.workload : actorName(user)
