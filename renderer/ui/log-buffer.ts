import type { LogLine } from '../../contract/api/objects.ts'

/** A line as the viewer keeps it. */
export interface BufferedLine {
  /** Grows by one per line; never used again. */
  readonly seq: number
  readonly line: LogLine
  /** Text without terminal colours, for search and copying. */
  readonly plain: string
  /** Set on the first line of a second or later attempt. */
  readonly begins: number | undefined
}

const ansi = /\u001b(?:\[[0-9;?]*[ -/]*[@-~]|\][^\u0007]*(?:\u0007|\u001b\\)|[@-Z\\-_])/g

/** Maximum number of log lines to request and buffer. Older lines stay on the node. */
export const maxLines = 100_000

/**
 * The newest lines of a log, at most `capacity`. A line that comes again after a reconnect is dropped: per task and
 * attempt, offsets only grow.
 */
export class LogBuffer {
  readonly #capacity: number
  readonly #seen = new Map<string, number>()
  #lines: readonly BufferedLine[] = []
  readonly #liveByTask = new Map<string, readonly LogLine[]>()
  #seq = 0
  #dropped = 0

  constructor(capacity = maxLines) {
    this.#capacity = capacity
  }

  /** A new array after every change: comparing identity tells whether something changed. */
  get lines(): readonly BufferedLine[] {
    return this.#lines
  }
  /** The rows that can still change, such as progress bars. Their numbers are negative. */
  get live(): BufferedLine[] {
    return [...this.#liveByTask.values()]
      .flat()
      .map((line, at) => ({ seq: -1 - at, line, plain: plainText(line.text), begins: undefined }))
  }
  get dropped(): number {
    return this.#dropped
  }

  /**
   * Appends lines. With `hold`, the buffer may grow to twice its capacity, so that lines do not vanish while
   * the user reads them.
   */
  push(lines: readonly LogLine[], hold = false): void {
    const fresh: BufferedLine[] = []
    for (const line of lines) {
      if (line.live) {
        const { live, ...event } = line
        this.#liveByTask.set(
          line.task,
          live.map((row) => ({ ...event, ...row })),
        )
        continue
      }
      const key = `${line.task}#${line.attempt}`
      if (line.offset <= (this.#seen.get(key) ?? -1)) continue
      const begins = line.attempt > 1 && !this.#seen.has(key) ? line.attempt : undefined
      this.#seen.set(key, line.offset)
      fresh.push({ seq: this.#seq++, line, plain: plainText(line.text), begins })
    }
    if (!fresh.length) return
    const all = [...this.#lines, ...fresh]
    const excess = all.length - this.#capacity * (hold ? 2 : 1)
    if (excess > 0) this.#dropped += excess
    this.#lines = excess > 0 ? all.slice(excess) : all
  }

  clear(): void {
    this.#lines = []
    this.#seen.clear()
    this.#liveByTask.clear()
    this.#dropped = 0
  }
}

/** Returns the text after the last carriage return, which is what a terminal would show of a progress bar. */
export function visibleText(text: string): string {
  const trimmed = text.endsWith('\r') ? text.slice(0, -1) : text
  return trimmed.slice(trimmed.lastIndexOf('\r') + 1)
}

export const plainText = (text: string): string => {
  const visible = visibleText(text)
  return visible.includes('\u001b') ? visible.replaceAll(ansi, '') : visible
}

/** Finds the lines that contain a text, case ignored. Lines that it has seen are not looked through again. */
export class Finder {
  #wanted = ''
  /** The number of the next line to search, and the numbers of the matching lines. */
  #next = 0
  #found: number[] = []

  /** Indexes into `lines`, whose numbers grow by one. */
  find(lines: readonly BufferedLine[], text: string): number[] {
    const wanted = text.toLowerCase()
    const first = lines[0]?.seq ?? 0
    if (wanted !== this.#wanted || first + lines.length < this.#next) {
      this.#wanted = wanted
      this.#next = 0
      this.#found = []
    }
    if (!wanted) return []
    for (let at = Math.max(0, this.#next - first); at < lines.length; at++)
      if (lines[at]?.plain.toLowerCase().includes(wanted)) this.#found.push(first + at)
    this.#next = first + lines.length
    if ((this.#found[0] ?? first) < first) this.#found = this.#found.filter((seq) => seq >= first)
    return this.#found.map((seq) => seq - first)
  }
}
