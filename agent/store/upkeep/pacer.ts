import { pause } from '../peer-io.ts'

/** Work that ends within this many ms is not slowed. */
const headStartMs = 2000
const workMs = 20
const restMs = 980

/** Returns a function that long background work awaits between its steps, so that it takes a fiftieth of the time. */
export function pacer(isUrgent: () => boolean, signal: AbortSignal): () => Promise<void> {
  let restAt = performance.now() + headStartMs
  return async () => {
    signal.throwIfAborted()
    if (performance.now() < restAt) return
    if (!isUrgent()) await pause(restMs, signal)
    restAt = performance.now() + workMs
  }
}
