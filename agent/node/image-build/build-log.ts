import { appendFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { stripVTControlCharacters } from 'node:util'
import { messageOf } from '../host/docker-engine.ts'

const mostCharacters = 64 * 1024 ** 2
const progressMs = 5000
const unreachable = /\s(resolv|connect|timed out|unreachable|proxy|50[234] )/i

/** Thrown when the command of a RUN instruction fails. */
export class StepFailure extends Error {
  readonly exitCode: number

  constructor(exitCode: number) {
    super(`A step failed (exit ${exitCode}).`)
    this.exitCode = exitCode
  }
}

/** The output of an image build, which its task prints. */
export class BuildLog {
  readonly #file: string
  #written = 0
  /** The end of the current step's output. */
  #tail = ''

  constructor(file: string) {
    this.#file = file
  }

  /** Appends text without its colors. Throws if the log is too long. */
  async print(colored: string): Promise<void> {
    const text = stripVTControlCharacters(colored)
    if ((this.#written += text.length) > mostCharacters)
      throw new Error('The build has printed more than 64 MiB. Make its commands quieter.')
    this.#tail = /^Step \d+\/\d+ : /.test(text) ? '' : (this.#tail + text).slice(-4096)
    await appendFile(this.#file, text)
  }

  /** Prints a line every few seconds until `work` has settled, and returns its result. */
  async during<T>(work: Promise<T>, line: () => string): Promise<T> {
    const settled = Promise.allSettled([work])
    while (!(await Promise.race([settled, delay(progressMs, false, { ref: false })])))
      await this.print(`${line()}\n`)
    return work
  }

  /** Ends the log with the line that becomes the build's reason. */
  fail(error: unknown): Promise<void> {
    return appendFile(this.#file, `\nError: ${this.#causeOf(error)}\n`)
  }

  #causeOf(error: unknown): string {
    if (!(error instanceof StepFailure)) return messageOf(error)
    if (error.exitCode === 137)
      return 'A step was killed, probably because it ran out of memory (OOM). Request more with --memory.'
    // Docker merges stdout and stderr, so an error can arrive before the end of a progress line.
    const output = this.#tail.replaceAll(/\.\.\.(?=[WE]: )/g, '...\n')
    // Without its package lists, apt reports only that it cannot locate a package.
    const unfetched = /^[WE]: (Failed to fetch .*)/m.exec(output)?.[1]
    const cause = /^E: .*/m.exec(output)?.[0]
    if (cause && unfetched && unreachable.test(unfetched))
      return `apt cannot reach its mirror. Ask an admin to check the network, or to run \`submarine environment settings --proxy URL\`. ${unfetched}`
    const details = cause && unfetched && !cause.includes(unfetched) ? `${cause}. ${unfetched}` : cause
    return `${error.message} ${details ?? output.trim().split('\n').at(-1)}`
  }
}
