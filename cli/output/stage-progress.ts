import type { Terminal } from '../terminal.ts'
import { ProgressLine } from './progress.ts'

/** A progress line for work with several stages. Each label has its own rate. */
export class StageProgress {
  readonly #terminal: Terminal
  readonly #lines = new Map<string, ProgressLine>()
  #current: ProgressLine | undefined

  constructor(terminal: Terminal) {
    this.#terminal = terminal
  }

  update(label: string, bytes: number, total: number): void {
    const line = this.#lines.get(label) ?? new ProgressLine(this.#terminal, label)
    if (line !== this.#current) this.clear()
    this.#lines.set(label, (this.#current = line))
    line.update(bytes, total)
  }

  clear(): void {
    this.#current?.clear()
  }
}
