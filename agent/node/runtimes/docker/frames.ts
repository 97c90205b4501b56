import type { Received } from '../../attempt/log/spool.ts'

/** One message of an engine's log stream: which stream it came from, and its bytes. */
export interface Frame {
  readonly stream: 'o' | 'e'
  readonly payload: Buffer
}

const headerBytes = 8
/** The engine writes messages of at most 16 KiB; far more than that is not a log stream. */
const maxPayload = 16 * 1024 * 1024

/** Splits the engine's multiplexed stream into frames. */
export class FrameParser {
  #parts: Buffer[] = []
  #length = 0

  push(chunk: Buffer): Frame[] {
    this.#parts.push(chunk)
    this.#length += chunk.length
    const frames: Frame[] = []
    for (let frame = this.#next(); frame; frame = this.#next()) frames.push(frame)
    return frames
  }

  #next(): Frame | undefined {
    if (this.#length < headerBytes) return undefined
    let all = this.#parts.length === 1 ? this.#parts[0] : undefined
    if (!all) this.#parts = [(all = Buffer.concat(this.#parts))]
    const size = all.readUInt32BE(4)
    if (size > maxPayload) throw new Error('not a log stream of a Docker Engine')
    if (this.#length < headerBytes + size) return undefined
    const payload = all.subarray(headerBytes, headerBytes + size)
    const rest = all.subarray(headerBytes + size)
    this.#parts = rest.length ? [rest] : []
    this.#length = rest.length
    return { stream: all[0] === 2 ? 'e' : 'o', payload }
  }
}

/** Returns a filter for a log that is read again from its beginning. It returns the part of a frame that is new. */
export function skipReceived({ o, e }: Received): (frame: Frame) => Buffer {
  const skip = { o: { ...o }, e: { ...e } }
  return ({ stream, payload }) => {
    const left = skip[stream]
    let at = 0
    for (; left.lines > 0; left.lines--) {
      at = payload.indexOf(0x0a, at) + 1
      if (at === 0) return payload.subarray(0, 0)
    }
    const rest = Math.min(left.rest, payload.length - at)
    left.rest -= rest
    return payload.subarray(at + rest)
  }
}
