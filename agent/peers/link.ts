import type { TLSSocket } from 'node:tls'
import { retryDelay } from '../../contract/api/retry-delay.ts'
import { type Message, PeerStream } from '../../raft/index.ts'
import { every } from '../time/every.ts'

export interface LinkOptions {
  /** Connects to the member and completes the hello exchange. */
  readonly connect: (signal: AbortSignal) => Promise<TLSSocket>
  /** Returns a random number in [0, 1). */
  readonly random: () => number
  readonly onDown: (reason: string) => void
  readonly limits?: Partial<LinkLimits>
}

export interface LinkLimits {
  /** The size limit of the send queue. The oldest messages are dropped first, and Raft resends what it still needs. */
  readonly maxQueuedBytes: number
  readonly maxQueuedMessages: number
  /** The number of messages to queue while disconnected: enough to start an election. */
  readonly maxOfflineMessages: number
  /** The number of bytes to write to the socket before waiting for it to drain. */
  readonly maxBufferedBytes: number
  /** The peer acknowledges every second. The connection is closed after this many seconds without that. */
  readonly maxSilentSeconds: number
}
const defaultLimits: LinkLimits = {
  maxQueuedBytes: 16 << 20,
  maxQueuedMessages: 4096,
  maxOfflineMessages: 64,
  maxBufferedBytes: 1 << 20,
  maxSilentSeconds: 5,
}

/** Returns an exponential back-off with jitter, so that agents that lost the same leader do not reconnect in step. */
export function backoffMs(failures: number, random: () => number): number {
  const ceiling = retryDelay(failures, { first: 50, longest: 2000 })
  return Math.round(ceiling * (0.5 + random() / 2))
}

/** A long-lived, one-way connection that carries Raft messages to a member. */
export class Link {
  readonly #options: LinkOptions
  readonly #limits: LinkLimits
  readonly #queue: Message[] = []
  #queuedBytes = 0
  #socket: TLSSocket | undefined
  #stream: PeerStream | undefined
  #dialling: AbortController | undefined
  #retry: NodeJS.Timeout | undefined
  #stopWatch: (() => void) | undefined
  #failures = 0
  #idleSeconds = 0
  #closed = false

  constructor(options: LinkOptions) {
    this.#options = options
    this.#limits = { ...defaultLimits, ...options.limits }
  }

  get connected(): boolean {
    return this.#stream !== undefined
  }

  /** The number of queued messages and bytes, including the socket's buffer. */
  get waiting(): { messages: number; bytes: number } {
    return {
      messages: this.#queue.length,
      bytes: this.#queuedBytes + (this.#socket?.writableLength ?? 0),
    }
  }

  send(message: Message): void {
    if (this.#closed) return
    this.#queue.push(message)
    this.#queuedBytes += sizeOf(message)
    this.#trim()
    if (this.#stream) this.#flush()
    else if (!this.#dialling && !this.#retry) this.#dial()
  }

  /**
   * Reacts to a new address of the member. It reconnects without back-off, or gives an existing connection two seconds
   * to prove that it is alive.
   */
  hurry(): void {
    if (this.#closed) return
    this.#failures = 0
    if (this.#stream) this.#idleSeconds = this.#limits.maxSilentSeconds - 1
    else if (!this.#dialling) {
      clearTimeout(this.#retry)
      this.#retry = undefined
      this.#dial()
    }
  }

  close(): void {
    this.#closed = true
    this.#drop()
    this.#queue.length = this.#queuedBytes = 0
  }

  #dial(): void {
    const attempt = new AbortController()
    this.#dialling = attempt
    this.#options.connect(attempt.signal).then(
      (socket) => {
        if (this.#dialling === attempt) this.#up(socket)
        else socket.destroy()
      },
      (error: unknown) => {
        if (this.#dialling === attempt) this.#down(error instanceof Error ? error.message : String(error))
      },
    )
  }

  #up(socket: TLSSocket): void {
    const stream = new PeerStream(socket)
    this.#dialling = undefined
    this.#failures = 0
    this.#socket = socket
    this.#stream = stream
    this.#idleSeconds = 0
    stream.onMessage(() => (this.#idleSeconds = 0))
    // Count ticks instead of reading a clock, so that a pause of this process does not look like a peer timeout.
    this.#stopWatch = every(1000, () => {
      if (++this.#idleSeconds > this.#limits.maxSilentSeconds)
        socket.destroy(new Error('the peer stopped responding'))
    })
    stream.onClose((error) => {
      if (this.#stream === stream) this.#down(error?.message ?? 'connection closed by the peer')
    })
    socket.on('drain', () => this.#flush())
    socket.resume()
    if (socket.destroyed) this.#down('connection closed by the peer')
    else this.#flush()
  }

  #down(reason: string): void {
    this.#drop()
    this.#trim()
    this.#options.onDown(reason)
    const retry = () => {
      this.#retry = undefined
      if (this.#queue.length > 0) this.#dial()
    }
    this.#retry = setTimeout(retry, backoffMs(this.#failures++, this.#options.random))
  }

  #drop(): void {
    clearTimeout(this.#retry)
    this.#stopWatch?.()
    this.#dialling?.abort()
    const socket = this.#socket
    this.#retry = this.#stopWatch = this.#dialling = this.#socket = this.#stream = undefined
    socket?.destroy()
  }

  /** Writes until the socket's buffer is full. The rest stays in the queue, where it can still be dropped. */
  #flush(): void {
    while (this.#queue.length > 0 && this.#stream && this.#socket) {
      if (this.#socket.writableLength > this.#limits.maxBufferedBytes) return
      const batch = this.#take(this.#limits.maxBufferedBytes)
      if (!this.#stream.send(batch)) return
    }
  }

  #take(maxBytes: number): Message[] {
    let count = 0
    for (let bytes = 0; count < this.#queue.length && bytes < maxBytes; count++)
      bytes += sizeOf(this.#queue[count] as Message)
    return this.#shift(count)
  }

  #trim(): void {
    const { maxQueuedBytes, maxQueuedMessages, maxOfflineMessages } = this.#limits
    const most = this.#stream ? maxQueuedMessages : maxOfflineMessages
    let extra = Math.max(0, this.#queue.length - most)
    let bytes = this.#queuedBytes
    for (let i = 0; i < this.#queue.length - 1 && (i < extra || bytes > maxQueuedBytes); i++) {
      bytes -= sizeOf(this.#queue[i] as Message)
      extra = Math.max(extra, i + 1)
    }
    if (extra > 0) this.#shift(extra)
  }

  #shift(count: number): Message[] {
    const taken = this.#queue.splice(0, count)
    for (const message of taken) this.#queuedBytes -= sizeOf(message)
    return taken
  }
}

function sizeOf(message: Message): number {
  if (message.type === 'append') return message.entries.reduce((sum, { data }) => sum + data.length + 24, 64)
  if (message.type === 'propose' || message.type === 'proposeRefused')
    return message.commands.reduce((sum, { length }) => sum + length + 8, 64)
  return 64
}
