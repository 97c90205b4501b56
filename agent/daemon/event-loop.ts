// Shares the main thread between users. Requests that become ready together would otherwise run back to back, and so delay
// Raft's heartbeats and other users although each is short.
import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate as nextIteration, setTimeout as delay } from 'node:timers/promises'

/** How long one user's steps run before timers, sockets and other users are served again, in ms. */
const sliceMs = 10
/** After a slice that took longer than this, in ms, its user pauses for the same time. */
const slowMs = 50

/** A process has one event loop, so all callers share these. */
const queues = new Map<string, (() => void)[]>()
const currentUser = new AsyncLocalStorage<string>()

/** Calls `handle` in the user's turn. Further calls of `awaitTurn` within it count for the same user. */
export function runInTurn(user: string, handle: () => void): void {
  void awaitTurn(user).then(() => currentUser.run(user, handle))
}

/** Resolves when the user's next synchronous step may run. The agent's own work has no user, and does not wait. */
export async function awaitTurn(user = currentUser.getStore()): Promise<void> {
  if (user === undefined) return
  const queue = queues.get(user) ?? []
  if (!queues.has(user)) void serve(user, queue)
  await new Promise<void>((resolve) => queue.push(resolve))
}

async function serve(user: string, queue: (() => void)[]): Promise<void> {
  queues.set(user, queue)
  do {
    await nextIteration()
    const began = performance.now()
    do {
      queue.shift()?.()
      // A tick comes after all pending microtasks, so the step has run by then.
      await new Promise((resolve) => process.nextTick(resolve))
    } while (queue.length && performance.now() - began < sliceMs)
    const spent = performance.now() - began
    if (spent > slowMs && queue.length) await delay(Math.min(spent, 1000))
  } while (queue.length)
  queues.delete(user)
}
