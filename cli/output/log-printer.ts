import type { LogLine } from '../../contract/api/objects.ts'
import type { Terminal } from '../terminal.ts'

/** Without a terminal, progress is printed at most once in so many ms. */
const progressMs = 1000

/**
 * Prints log lines to the stream they came from. While a log is followed, the rows that can still change go to stderr:
 * in place on a terminal, and otherwise as plain lines. A redirected stdout therefore gets each line exactly once.
 */
export class LogPrinter {
  /** The number of lines printed. */
  lines = 0
  readonly #terminal: Terminal
  readonly #prefix: (task: string) => string
  readonly #follow: boolean
  readonly #live = new Map<string, readonly string[]>()
  /** The rows that were printed as plain lines last time. */
  #printed = new Set<string>()
  #timer: NodeJS.Timeout | undefined

  constructor(terminal: Terminal, prefix: (task: string) => string, follow: boolean) {
    this.#terminal = terminal
    this.#prefix = prefix
    this.#follow = follow
  }

  print(line: LogLine): void {
    const prefix = this.#prefix(line.task)
    if (line.live && this.#follow) {
      this.#live.set(
        line.task,
        line.live.map(({ text }) => prefix + text),
      )
      if (!this.#timer) this.#showLive()
    } else for (const { stream, text } of line.live ?? [line]) this.#line(stream, prefix + text)
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#terminal.live?.([])
  }

  #line(stream: LogLine['stream'], text: string): void {
    this.lines++
    if (stream === 'stdout') this.#terminal.out(`${text}\n`)
    else if (!this.#printed.delete(text)) this.#terminal.err(`${text}\n`)
  }

  #showLive(): void {
    const rows = [...this.#live.values()].flat()
    if (this.#terminal.live) return this.#terminal.live(rows)
    const changed = rows.filter((row) => !this.#printed.has(row))
    this.#printed = new Set(rows)
    for (const row of changed) this.#terminal.err(`${row}\n`)
    this.#timer = changed.length > 0 ? setTimeout(() => this.#showLive(), progressMs) : undefined
  }
}
