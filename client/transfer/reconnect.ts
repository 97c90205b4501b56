import { setTimeout as sleep } from 'node:timers/promises'
import { ProblemError } from '../../contract/api/problem.ts'
import { retryDelay } from '../../contract/api/retry-delay.ts'

const mostFailures = 8

/** A response that broke off. The download can continue with another request. */
export class Interrupted extends Error {}

/** Passes the chunks of a response to `take`. Inside `untilComplete`, a lost connection leads to another request. */
export async function readBody(response: Response, take: (chunk: Uint8Array) => void): Promise<void> {
  const reader = (response.body as ReadableStream<Uint8Array> | null)?.getReader()
  try {
    while (reader) {
      const { done, value } = await reader.read().catch((cause: unknown) => {
        throw new Interrupted('The connection was lost.', { cause })
      })
      if (done) return
      take(value)
    }
  } finally {
    await reader?.cancel().catch(() => undefined)
  }
}

/** Repeats `request` until `left()` is 0. Throws ProblemError when several requests in a row make no progress. */
export async function untilComplete(
  left: () => number,
  request: () => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  for (let failures = 0, least = left(); left() > 0; least = Math.min(least, left())) {
    await request().catch((error: unknown) => {
      signal.throwIfAborted()
      if (!(error instanceof Interrupted)) throw error
    })
    failures = left() < least ? 0 : failures + 1
    if (failures > mostFailures)
      throw new ProblemError('node_unreachable', 'The download stalled: no more data was received.', {
        hint: 'Run the same command to resume.',
      })
    if (failures) await sleep(retryDelay(failures - 1, { first: 200, longest: 2000 }), undefined, { signal })
  }
}
