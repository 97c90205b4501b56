// Keeps the gateway's traffic from delaying Raft. See docs/decisions/0108-paced-gateway-traffic.md.
import { setImmediate } from 'node:timers'

/** After this time in one turn of the event loop, all further traffic waits for the next turn. */
const turnMs = 4
/** More steps than this rarely fit into a turn. */
const maxStepsPerTurn = 64

/** All sockets share these queues, because they share the thread. */
const steps = new Set<() => void>()
const bulkSteps = new Set<() => void>()
let scheduled = 0
let deadline: number | undefined

/** Tells a running step whether it may do more in this turn. */
export const hasTime = (): boolean => performance.now() < (deadline ?? 0)

/** Queues a step, unless it is queued already. Without a backlog, it runs in this turn or the next. */
export function inTurn(step: () => void): void {
  steps.add(step)
  schedule()
}

/** Queues a long step. Only one of them joins the others per turn, so token streams do not wait behind all of them. */
export function inBulkTurn(step: () => void): void {
  steps.delete(step)
  bulkSteps.add(step)
  schedule()
}

/** Resolves in a step of its own. Await it where many requests can continue at the same moment. */
export const ownTurn = (): Promise<void> => new Promise(inTurn)

/** Node runs promise callbacks between two immediates, so the work that a step causes also counts. */
function schedule(): void {
  if (deadline !== undefined) return
  const [bulk] = scheduled ? [] : bulkSteps
  if (bulk && bulkSteps.delete(bulk)) steps.add(bulk)
  for (; scheduled < Math.min(steps.size, maxStepsPerTurn); scheduled++) setImmediate(runStep)
}

function runStep(): void {
  deadline ??= performance.now() + turnMs
  const [step] = steps
  if (step && hasTime()) {
    steps.delete(step)
    step()
  }
  if (--scheduled) return
  deadline = undefined
  schedule()
}
