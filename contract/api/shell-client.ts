import { type Client, parseEvents } from './client.ts'
import { type ProblemCode, ProblemError } from './problem.ts'
import type { Shell, ShellInput, ShellOutput, ShellRequest, WindowSize } from '../workload/shells.ts'

type Output = Extract<ShellOutput, { kind: 'output' }>
export type ShellEnd = Extract<ShellOutput, { kind: 'end' }>

export interface ShellOptions {
  readonly client: Pick<Client, 'call' | 'raw'>
  readonly experiment: string
  readonly task: string
  /** Called when the connection is lost or restored. */
  readonly onConnected?: (connected: boolean) => void
}

/** How long to retry. The node closes a shell after a minute without a client. */
const retryTimeoutMs = 50_000
const pauseMs = 500
/** A terminal's input that is not accepted in this time shows a dead connection, long before the output stream does. */
const inputTimeoutMs = (bytes: number) => 5000 + Math.ceil(bytes / 10)
/** The maximum input per request, in bytes. */
const mostAtOnce = 512 * 1024
const passing: ReadonlySet<ProblemCode> = new Set([
  'no_leader',
  'node_unreachable',
  'outcome_unknown',
  'busy',
])

/** A client for a command in a running task. It reconnects without repeating input, output or the command. */
export class ShellConnection {
  readonly #options: ShellOptions
  readonly #params: { experiment: string; task: string; shell: string }
  readonly #over = new AbortController()
  #typed: Uint8Array[] = []
  #window: WindowSize | undefined
  #endsInput = false
  #sequence = 0
  #sending: Promise<void> | undefined
  #hasTerminal = false
  #isConnected = true
  /** Aborts the current output stream. */
  #reading = new AbortController()

  constructor(options: ShellOptions) {
    this.#options = options
    const random = crypto.getRandomValues(new Uint8Array(16))
    const shell = Array.from(random, (byte) => byte.toString(16).padStart(2, '0')).join('')
    this.#params = { experiment: options.experiment, task: options.task, shell }
  }

  get id(): string {
    return this.#params.shell
  }

  /** Starts the command. */
  open(body: Partial<ShellRequest>): Promise<Shell> {
    this.#hasTerminal = Boolean(body.window)
    const input = { params: this.#params, body, signal: this.#over.signal }
    return this.#persist(() => this.#options.client.call('shells.open', input))
  }

  /** Passes the output to `print` in order, and resolves to the command's result. */
  async follow(
    print: (stream: Output['stream'], bytes: Uint8Array, at?: number) => unknown,
  ): Promise<ShellEnd> {
    for (let from = 0; ;) {
      const before = from
      const { body } = await this.#persist(() => {
        this.#reading = new AbortController()
        const signal = AbortSignal.any([this.#over.signal, this.#reading.signal])
        return this.#options.client.raw('shells.output', { params: this.#params, query: { from }, signal })
      })
      try {
        for await (const { data } of body ? parseEvents<ShellOutput>(body) : []) {
          from++
          if (data.kind === 'end') return data
          await print(data.stream, fromBase64(data.data), data.at)
        }
      } catch (error) {
        if (this.#over.signal.aborted || !mayPass(error)) throw error
        this.#setConnected(false)
      }
      if (from === before) await pause(pauseMs, this.#over.signal)
    }
  }

  /** Sends input, batched with other pending input. Resolves when all of it has been accepted. */
  send(bytes: Uint8Array): Promise<void> {
    this.#typed.push(bytes)
    return this.#flush()
  }

  resize(window: WindowSize): Promise<void> {
    this.#window = window
    return this.#flush()
  }

  endInput(): Promise<void> {
    this.#endsInput = true
    return this.#flush()
  }

  /** Stops the command if it is still running. */
  async close(): Promise<void> {
    await this.#options.client.call('shells.close', { params: this.#params }).catch(() => undefined)
    this.leave()
  }

  /** Disconnects. The agent closes the shell shortly afterwards. */
  leave(): void {
    this.#over.abort()
  }

  #flush(): Promise<void> {
    return (this.#sending ??= this.#sendAll())
  }

  /** Sends one request at a time, to preserve the order of the input. */
  async #sendAll(): Promise<void> {
    try {
      for (let body = this.#next(); body; body = this.#next()) {
        const input = { params: this.#params, body }
        const timeout = () =>
          this.#hasTerminal ? [AbortSignal.timeout(inputTimeoutMs(input.body.data?.length ?? 0))] : []
        await this.#persist(() =>
          this.#options.client.call('shells.input', {
            ...input,
            signal: AbortSignal.any([this.#over.signal, ...timeout()]),
          }),
        )
      }
    } finally {
      this.#sending = undefined
    }
  }

  #next(): ShellInput | undefined {
    const window = this.#window
    this.#window = undefined
    const bytes = this.#take()
    const end = this.#endsInput && this.#typed.length === 0
    if (end) this.#endsInput = false
    if (!window && !bytes.length && !end) return undefined
    const data = bytes.length ? { data: toBase64(bytes) } : {}
    return { sequence: ++this.#sequence, ...data, ...(window ? { window } : {}), end }
  }

  #take(): Uint8Array {
    const all = new Uint8Array(this.#typed.reduce((sum, { length }) => sum + length, 0))
    let at = 0
    for (const part of this.#typed) all.set(part, (at += part.length) - part.length)
    this.#typed = all.length > mostAtOnce ? [all.subarray(mostAtOnce)] : []
    return all.subarray(0, mostAtOnce)
  }

  #setConnected(isConnected: boolean): void {
    if (isConnected === this.#isConnected) return
    this.#isConnected = isConnected
    // The output stream may be dead too, without an error.
    if (!isConnected) this.#reading.abort()
    this.#options.onConnected?.(isConnected)
  }

  /** Retries a request during elections, agent restarts and lost connections, for up to `retryTimeoutMs`. */
  async #persist<T>(ask: () => Promise<T>): Promise<T> {
    for (let since: number | undefined; ;)
      try {
        const answer = await ask()
        this.#setConnected(true)
        return answer
      } catch (error) {
        if (this.#over.signal.aborted || !mayPass(error)) throw error
        this.#setConnected(false)
        since ??= Date.now()
        if (Date.now() - since > retryTimeoutMs) throw error
        await pause(pauseMs, this.#over.signal)
      }
  }
}

/** Whether a request may succeed when it is sent again. */
export const mayPass = (error: unknown) => !(error instanceof ProblemError) || passing.has(error.code)

const pause = (ms: number, signal: AbortSignal) =>
  new Promise<void>((resolve, reject) => {
    const over = () => reject(signal.reason as Error)
    if (signal.aborted) return over()
    signal.addEventListener('abort', over, { once: true })
    setTimeout(() => {
      signal.removeEventListener('abort', over)
      resolve()
    }, ms)
  })

function toBase64(bytes: Uint8Array): string {
  let text = ''
  for (let at = 0; at < bytes.length; at += 8192)
    text += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + 8192)) as string
  return btoa(text)
}

/** A plain loop is many times faster than `Uint8Array.from` with a callback, which matters for copying files. */
function fromBase64(text: string): Uint8Array {
  const binary = atob(text)
  const bytes = new Uint8Array(binary.length)
  for (let at = 0; at < binary.length; at++) bytes[at] = binary.charCodeAt(at)
  return bytes
}
