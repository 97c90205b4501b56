// Passes the input of sockets on in short steps. See docs/decisions/0108-paced-gateway-traffic.md.
import type { Duplex, Readable, Writable } from 'node:stream'
import { hasTime, inBulkTurn, inTurn } from './turns.ts'

/** One TLS record. Even as 2,700 HTTP chunks of one byte each, it takes only some milliseconds to parse. */
const sliceBytes = 16 * 1024
/** A socket is a token stream after this many reads that are smaller than a packet, with no write in between. */
const streamAfter = { reads: 8, bytes: 1024 }
/** Token streams that together need more of the thread than this are read less often, several chunks at a time. */
const streamShare = 0.15
const streamPauseMs = { min: 10, max: 200 }

const paced = new WeakSet<Duplex>()
/** When the token streams are within their share again, by `performance.now()`. */
let streamsDueAt = 0

/**
 * Makes a socket deliver its input only in steps, and returns it. While a step is queued, further input stays in the
 * kernel. That slows down the sender, and joins its small chunks.
 */
export function pace<T extends Duplex>(socket: T): T {
  if (paced.has(socket)) return socket
  paced.add(socket)
  const input = new PacedInput(socket)
  socket.push = (chunk: Buffer | null) => input.hold(chunk)
  socket._read = () => input.demand()
  const beginWrite = (done: (error?: Error) => void) => {
    input.expectReply()
    // A server can refuse a body and hang up. Its response must get through before the error destroys the socket.
    return (error?: Error | null) => (error ? inTurn(() => done(error)) : done())
  }
  const write = socket._write.bind(socket)
  const writev = socket._writev?.bind(socket)
  socket._write = (chunk, encoding, done) => write(chunk, encoding, beginWrite(done))
  if (writev) socket._writev = (chunks, done) => writev(chunks, beginWrite(done))
  return socket
}

/** Stands between a socket's source, which calls `push`, and its consumer, for which Node calls `_read`. */
class PacedInput {
  readonly #socket: Duplex
  readonly #push: (chunk: Buffer | null) => boolean
  readonly #read: (size: number) => void
  #held: Buffer[] = []
  #heldBytes = 0
  #hasEnded = false
  #smallReads = 0
  #deliveredAt = 0
  #pause: NodeJS.Timeout | undefined

  constructor(socket: Duplex) {
    this.#socket = socket
    this.#push = socket.push.bind(socket)
    this.#read = socket._read.bind(socket)
  }

  /** Returns false, which stops the source. */
  hold(chunk: Buffer | null): false {
    if (chunk) this.#held.push(chunk)
    else this.#hasEnded = true
    this.#heldBytes += chunk?.length ?? 0
    this.demand()
    return false
  }

  demand(): void {
    if (this.#heldBytes >= sliceBytes) return inBulkTurn(this.#deliver)
    if (this.#heldBytes || this.#hasEnded) return inTurn(this.#deliver)
    const pauseMs = this.#smallReads > streamAfter.reads ? chargeStreams(this.#deliveredAt) : 0
    if (pauseMs < streamPauseMs.min) this.#readOn()
    else this.#pause ??= setTimeout(() => inTurn(this.#readOn), pauseMs)
  }

  expectReply(): void {
    this.#smallReads = 0
    if (this.#pause) this.#readOn()
  }

  readonly #readOn = (): void => {
    clearTimeout(this.#pause)
    this.#pause = undefined
    if (!this.#heldBytes && !this.#socket.destroyed) this.#read(sliceBytes)
  }

  readonly #deliver = (): void => {
    if (this.#socket.destroyed) return
    if (this.#hasEnded && !this.#heldBytes) {
      this.#push(null)
      // As in Node's own sockets, this reports the end even if nothing reads.
      return void this.#socket.read(0)
    }
    this.#deliveredAt = performance.now()
    if (this.#heldBytes < streamAfter.bytes) this.#smallReads++
    else if (this.#heldBytes >= sliceBytes) this.#smallReads = 0
    while (this.#heldBytes) {
      const input = joined(this.#held)
      this.#heldBytes = Math.max(0, input.length - sliceBytes)
      this.#held = this.#heldBytes ? [input.subarray(sliceBytes)] : []
      if (!this.#push(input.subarray(0, sliceBytes)) || !hasTime()) return
    }
  }
}

/** Counts the time since a stream's last delivery began, and returns for how many milliseconds the stream must pause. */
function chargeStreams(since: number): number {
  const now = performance.now()
  // More than a millisecond was spent waiting, for a CPU or for a slow reader.
  const costMs = Math.min(1, now - since) / streamShare
  streamsDueAt = Math.min(Math.max(streamsDueAt, now) + costMs, now + streamPauseMs.max)
  return Math.floor(streamsDueAt - now)
}

/** Like `pace`, for a socket that an HTTP server has taken. Its parser bypasses the stream until a listener is added. */
export function paceRequests(socket: Duplex): void {
  pace(socket).on('data', ignore).off('data', ignore)
}

const ignore = () => undefined

/** Like `pipe`, but writes the chunks that arrive together as one, and then shows it to `observe`. */
export function pipeJoined(from: Readable, to: Writable, observe?: (chunk: Buffer) => void): void {
  const chunks: Buffer[] = []
  const flush = () => {
    const chunk = joined(chunks.splice(0))
    if (!chunk.length || to.destroyed) return
    if (!to.write(chunk)) from.pause()
    observe?.(chunk)
  }
  const resume = () => void from.resume()
  to.on('drain', () => inTurn(resume))
  from.on('data', (chunk: Buffer) => chunks.push(chunk) === 1 && process.nextTick(flush))
  from.once('end', () => {
    flush()
    to.end()
  })
}

const joined = (chunks: Buffer[]): Buffer => (chunks.length === 1 && chunks[0]) || Buffer.concat(chunks)
