import { formatBytes } from '../../contract/grammar/bytes.ts'
import { formatDuration } from '../../contract/grammar/duration.ts'
import type { Terminal } from '../terminal.ts'

const redrawEveryMs = 200
const printEveryMs = 10_000
/** The rate is the average over this time, so that it follows a change of speed. */
const rateWindowMs = 15_000

/**
 * A progress line on stderr, such as `Uploading: 1 GiB of 4 GiB (25%), 100 MiB/s, 31s left`. On a terminal it is
 * redrawn in place. Otherwise a plain line is printed every 10 seconds. Work that ends quickly prints nothing.
 */
export class ProgressLine {
  readonly #terminal: Terminal
  readonly #label: string
  readonly #now: () => number
  #samples: { at: number; bytes: number }[] = []
  #shownAt: number
  #width = 0

  constructor(terminal: Terminal, label: string, now: () => number = () => performance.now()) {
    this.#terminal = terminal
    this.#label = label
    this.#now = now
    this.#shownAt = now()
  }

  /** Reports the bytes done so far, and the total if it is known. It is cheap to call often. */
  update(bytes: number, total?: number): void {
    const at = this.#now()
    if (this.#samples.length === 0) this.#samples.push({ at, bytes })
    if (!this.#isDue(at)) return
    const first = this.#samples[0] ?? { at, bytes }
    const rate = at > first.at ? ((bytes - first.bytes) * 1000) / (at - first.at) : 0
    this.#samples = [...this.#samples.filter((one) => at - one.at < rateWindowMs), { at, bytes }]
    const percent = total ? Math.min(100, Math.floor((bytes / total) * 100)) : 0
    const parts = [
      total ? `${formatBytes(bytes)} of ${formatBytes(total)} (${percent}%)` : formatBytes(bytes),
    ]
    if (rate > 0) parts.push(`${formatBytes(Math.round(rate))}/s`)
    if (rate > 0 && total && bytes < total)
      parts.push(`${formatDuration(Math.ceil((total - bytes) / rate))} left`)
    this.#show(at, parts.join(', '))
  }

  /** Reports progress that is not measured in bytes, such as `1200 files`. */
  status(text: string): void {
    const at = this.#now()
    if (this.#isDue(at)) this.#show(at, text)
  }

  /** Erases the line. Call it before printing anything else. A later update draws the line again. */
  clear(): void {
    if (this.#width === 0) return
    // The terminal accepts a carriage return only at the start of a write.
    this.#terminal.err(`\r${' '.repeat(this.#width)}`)
    this.#terminal.err('\r')
    this.#width = 0
  }

  #isDue(at: number): boolean {
    return at - this.#shownAt >= (this.#terminal.interactive ? redrawEveryMs : printEveryMs)
  }

  #show(at: number, text: string): void {
    this.#shownAt = at
    const line = `${this.#label}: ${text}`
    if (!this.#terminal.interactive) return this.#terminal.err(`${line}\n`)
    // A line that wraps cannot be redrawn with a carriage return.
    const columns = this.#terminal.screen?.columns ?? 0
    const fitted = line.slice(0, (columns > 0 ? columns : 80) - 1)
    this.#terminal.err(`\r${fitted.padEnd(this.#width)}`)
    this.#width = fitted.length
  }
}
