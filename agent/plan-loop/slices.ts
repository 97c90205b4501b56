import { setImmediate } from 'node:timers/promises'

/** Planning yields to the event loop after this many ms, so that heartbeats and requests are not delayed. */
export const sliceMs = 2

/**
 * Runs all steps, yielding to the event loop in between. A step should allocate little: during V8's incremental marking,
 * about every 64 KiB of allocation causes a pause of up to 5 ms.
 */
export async function inSlices<T>(
  steps: Generator<void, T, void>,
  now: () => number = () => performance.now(),
): Promise<T> {
  let begin = now()
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
    if (now() - begin < sliceMs) continue
    await setImmediate()
    begin = now()
  }
}
