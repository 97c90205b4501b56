import type { LogRecord } from '../../store/store.ts'
import type { LogBatch } from '../attempt/log/spool.ts'
import type { Exit, Found, Launch, Runtime } from '../attempt/runtime.ts'

/** A fake runtime whose attempts run until the test ends them. */
export class DoubleRuntime implements Runtime {
  readonly name = 'process' as const
  /** The launches that created a new attempt. */
  readonly started: Launch[] = []
  readonly removed: string[] = []
  readonly stopped: { task: string; attempt: number; grace: number }[] = []
  /** The error that the next `start` throws. */
  startError: Error | undefined
  /** Whether the engine responds. */
  answers = true
  readonly #attempts = new Map<string, Held>()

  async start(launch: Launch): Promise<Found> {
    if (this.startError) {
      const error = this.startError
      this.startError = undefined
      throw error
    }
    const handle = `${launch.task}/${launch.attempt}`
    const held = this.#attempts.get(handle) ?? this.hold(launch.task, launch.attempt)
    if (!this.started.includes(launch)) this.started.push(launch)
    return held.found
  }

  /** Adds an attempt, as if an earlier agent had started it. */
  hold(task: string, attempt: number, startedAt: string | null = new Date().toISOString()): Held {
    const held = new Held({ task, attempt, handle: `${task}/${attempt}`, startedAt, exit: null })
    this.#attempts.set(held.found.handle, held)
    return held
  }

  get(task = 'exp-1-worker-0', attempt = 1): Held {
    const held = this.#attempts.get(`${task}/${attempt}`)
    if (!held) throw new Error('there is no such attempt')
    return held
  }

  has(task = 'exp-1-worker-0', attempt = 1): boolean {
    return this.#attempts.has(`${task}/${attempt}`)
  }

  /** Simulates the external removal of an attempt. */
  lose(task = 'exp-1-worker-0', attempt = 1): void {
    this.#attempts.delete(`${task}/${attempt}`)
  }

  async list(): Promise<Found[]> {
    if (!this.answers) throw new Error('the engine does not answer')
    return [...this.#attempts.values()].map(({ found }) => found)
  }

  async wait(found: Found, signal: AbortSignal): Promise<Exit> {
    return this.get(found.task, found.attempt).ended(signal)
  }

  async stop(found: Found, grace: number): Promise<void> {
    this.stopped.push({ task: found.task, attempt: found.attempt, grace })
    this.get(found.task, found.attempt).end({ exitCode: 143 })
  }

  async remove(found: Found): Promise<void> {
    this.removed.push(found.handle)
    this.#attempts.delete(found.handle)
  }

  async *log(found: Found, after: number, signal: AbortSignal): AsyncIterable<LogBatch> {
    const held = this.get(found.task, found.attempt)
    for (let at = after; ; at++) {
      const record = await held.line(at, signal)
      if (!record) return
      yield { records: [record], live: [], count: at + 1 }
    }
  }
}

/** A simulated attempt of a `DoubleRuntime`. */
export class Held {
  found: Found
  readonly #lines: LogRecord[] = []
  #changed = Promise.withResolvers<void>()

  constructor(found: Found) {
    this.found = found
  }

  print(...lines: string[]): void {
    for (const l of lines) {
      const t = `2026-01-01T00:00:00.${String(this.#lines.length).padStart(9, '0')}Z`
      this.#lines.push({ t, s: 'o', l, n: this.#lines.length + 1 })
    }
    this.#notify()
  }

  end(exit: Partial<Exit> = {}): void {
    const whole = {
      exitCode: 0,
      oomKilled: false,
      failure: null,
      finishedAt: new Date().toISOString(),
      ...exit,
    }
    this.found = { ...this.found, exit: this.found.exit ?? whole }
    this.#notify()
  }

  async ended(signal: AbortSignal): Promise<Exit> {
    while (!this.found.exit) await this.#change(signal)
    return this.found.exit
  }

  async line(at: number, signal: AbortSignal): Promise<LogRecord | undefined> {
    while (this.#lines.length <= at) {
      if (this.found.exit) return undefined
      await this.#change(signal)
    }
    return this.#lines[at]
  }

  #notify(): void {
    this.#changed.resolve()
    this.#changed = Promise.withResolvers()
  }

  async #change(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    const aborted = Promise.withResolvers<never>()
    const stop = () => aborted.reject(signal.reason as Error)
    signal.addEventListener('abort', stop)
    try {
      await Promise.race([this.#changed.promise, aborted.promise])
    } finally {
      signal.removeEventListener('abort', stop)
    }
  }
}
