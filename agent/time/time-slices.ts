import { setImmediate as nextTurn } from 'node:timers/promises'

const sliceMs = 10

/** Returns a function for a long loop to await in each step. It lets the event loop run about every 10 ms. */
export function timeSlices(): () => Promise<void> {
  let start = performance.now()
  return async () => {
    if (performance.now() - start < sliceMs) return
    await nextTurn()
    start = performance.now()
  }
}
