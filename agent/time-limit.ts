/**
 * Aborted with `signal`, or after so many ms with a TimeoutError. Node 24 keeps what `AbortSignal.any` makes of an
 * `AbortSignal.timeout` for good, once that is itself given to `AbortSignal.any`.
 */
export function timeLimited(signal: AbortSignal, ms: number): AbortSignal {
  const late = new AbortController()
  const abort = () => late.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'))
  setTimeout(abort, ms).unref()
  return AbortSignal.any([signal, late.signal])
}
