// Over plain HTTP, a browser has six connections to a host for all its tabs, and each open stream holds one.
import { sleep } from './retry.ts'

const turnMs = { silent: 1000, afterFirstEvent: 300 }
const pauseMs = 3000

const mustShare = () => globalThis.location?.protocol === 'http:' && !document.hasFocus()

/** Reads an endless stream. A tab without the focus reads it in short turns, so `open` must resume where it left off. */
export async function* inTurns<T>(
  open: (signal: AbortSignal) => AsyncIterable<T>,
  signal: AbortSignal,
): AsyncGenerator<T> {
  while (!signal.aborted) {
    const turn = new AbortController()
    let endsAt = Date.now() + turnMs.silent
    const timer = setInterval(() => Date.now() >= endsAt && mustShare() && turn.abort(), 100)
    try {
      for await (const event of open(AbortSignal.any([signal, turn.signal]))) {
        endsAt = Math.min(endsAt, Date.now() + turnMs.afterFirstEvent)
        yield event
      }
      if (!turn.signal.aborted) return
    } catch (error) {
      if (!turn.signal.aborted) throw error
    } finally {
      clearInterval(timer)
    }
    await sleep(pauseMs, signal)
  }
  signal.throwIfAborted()
}
