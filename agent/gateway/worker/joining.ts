import type { Readable, Writable } from 'node:stream'

/** One TLS record. */
const fullBytes = 16 * 1024
const tinyChunksPerMs = 16

/** Whether so many chunks carry so little that parsing them would only keep the thread from its other clients. */
export const areTiny = (chunks: number, bytes: number): boolean => chunks > 1024 && bytes < 16 * chunks

/**
 * Like `pipe` without the end, but joins the chunks that arrive together or within `gapMs` of the last write.
 * `observe` sees each joined chunk. Returns the function that passes on what is waiting.
 */
export function pipeJoined(
  from: Readable,
  to: Writable,
  gapMs: () => number,
  observe: (chunk: Buffer) => void,
) {
  const chunks: Buffer[] = []
  let bytes = 0
  let wroteAt = -Infinity
  let pauses = 0
  let timer: NodeJS.Timeout | undefined
  const pause = () => {
    pauses++
    from.pause()
    return () => void (--pauses || from.resume())
  }
  const flush = () => {
    clearTimeout(timer)
    if (!chunks.length) return
    if (areTiny(chunks.length, bytes)) setTimeout(pause(), chunks.length / tinyChunksPerMs)
    const chunk = (chunks.length === 1 && chunks.pop()) || Buffer.concat(chunks.splice(0))
    bytes = 0
    wroteAt = performance.now()
    if (!to.destroyed && !to.write(chunk)) to.once('drain', pause())
    observe(chunk)
  }
  from.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
    if ((bytes += chunk.length) >= fullBytes) return flush()
    if (chunks.length > 1) return
    const waitMs = wroteAt + gapMs() - performance.now()
    if (waitMs > 0) timer = setTimeout(flush, waitMs)
    else process.nextTick(flush)
  })
  return flush
}
