// Gives all connections that have not authenticated at most half of the thread, in short turns.
import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate as nextIteration, setTimeout as delay } from 'node:timers/promises'

/** How long their steps run before Raft, timers and logged-in users are served again, in ms. */
const turnMs = 2
/** A step that took longer than this, in ms, was probably held up by something else. */
const maxPauseMs = 50

/** New connections have a queue of their own, so that a login does not wait behind every connection of a flood. */
const ofNewConnections: (() => void)[] = []
const ofOthers: (() => void)[] = []
let isServing = false
/** A step must not inherit the user of the request that happened to start the loop. */
const withoutContext = AsyncLocalStorage.snapshot()

/** Queues one synchronous step of a connection. Each connection may have only one step waiting. */
export function queueAnonymousStep(isNewConnection: boolean, step: () => void): void {
  const queue = isNewConnection ? ofNewConnections : ofOthers
  queue.push(step)
  if (!isServing) void withoutContext(serve)
}

const hasSteps = () => ofNewConnections.length + ofOthers.length > 0

async function serve(): Promise<void> {
  isServing = true
  await nextIteration()
  while (hasSteps()) {
    const began = performance.now()
    while (hasSteps() && performance.now() - began < turnMs) {
      ofNewConnections.shift()?.()
      ofOthers.shift()?.()
      // A tick comes after all pending microtasks, so the work that the steps have started counts too.
      await new Promise((resolve) => process.nextTick(resolve))
    }
    const spent = performance.now() - began
    if (spent >= turnMs) await delay(Math.min(spent, maxPauseMs))
  }
  isServing = false
}
