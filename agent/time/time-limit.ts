/**
 * Returns a signal that aborts with `signal`, or with a TimeoutError after `ms`. It avoids `AbortSignal.timeout`, which
 * leaks in Node 24 when nested in `AbortSignal.any`.
 */
export function timeLimited(signal: AbortSignal, ms: number): AbortSignal {
  const late = new AbortController()
  const abort = () => late.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'))
  setTimeout(abort, ms).unref()
  return AbortSignal.any([signal, late.signal])
}
