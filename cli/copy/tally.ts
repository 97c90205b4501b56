import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { Exit, exitCode } from '../failure.ts'
import { ProgressLine } from '../output/progress.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { toBytes } from './tar-format.ts'

/** Counts what a copy has done, and shows its progress and its errors. */
export class Tally {
  files = 0
  /** The size of all files in bytes, if it is known. */
  total: number | undefined
  #bytes = 0
  #hasFailed = false
  readonly #terminal: Terminal
  readonly #progress: ProgressLine

  constructor(terminal: Terminal) {
    this.#terminal = terminal
    this.#progress = new ProgressLine(terminal, 'Copying')
  }

  add(bytes: number): void {
    this.#progress.update((this.#bytes += bytes), this.total)
  }

  warn(text: string): void {
    this.clear()
    this.#terminal.err(`${plain(text)}\n`)
  }

  /** Reports a file, by its binary name, that was not copied. The copy continues, and fails at its end. */
  skip(name: string, error: unknown): void {
    this.#hasFailed = true
    this.warn(`Cannot copy ${toBytes(name).toString()}: ${(error as Error).message}`)
  }

  clear(): void {
    this.#progress.clear()
  }

  /** Prints the summary. Throws Exit if the copy is incomplete. */
  finish(isComplete: boolean): void {
    const copied = `${counted(this.files, 'file')} (${formatBytes(this.#bytes)})`
    if (!isComplete || this.#hasFailed)
      throw new Exit(exitCode.failure, `error: The copy ${this.files ? 'is incomplete' : 'failed'}.`)
    this.warn(`Copied ${copied}.`)
  }
}
