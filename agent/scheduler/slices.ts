import { setImmediate } from 'node:timers/promises'

/** Planning yields to the event loop after this many ms, so that heartbeats and requests are not delayed. */
export const sliceMs = 2

/**
 * Runs steps to their end, letting everything else run in between. A step should allocate little: while V8 marks the heap,
 * whoever allocates is made to help after each 64 KiB or so, up to 5 ms each time.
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
