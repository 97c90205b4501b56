import { invalidSpecField, type ProblemError } from '../../../../contract/index.ts'
import { type Directive, readDirectives } from '../../../../contract/job-script/directives.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'

type Effect = 'taken' | 'overridden' | 'tasks' | 'ignored'

const maxOptions = 256

/** Notes are replicated with the spec, so their lists are short. */
export const limited = <T>(items: readonly T[]): (T | string)[] =>
  items.length > 16 ? [...items.slice(0, 16), '…'] : [...items]

const shortened = (text: string) => (text.length > 80 ? `${text.slice(0, 79)}…` : text).toWellFormed()

/** The values of other options are left out, because `--export` can hold credentials. */
const textOf = ({ option, value }: Directive) =>
  shortened(/^\w/.test(option) ? `--${option}=${value}` : option)

/** `--gres` is a list, of which only the GPUs count. */
const splitGres = (one: Directive): Directive[] =>
  one.option === 'gres'
    ? one.value
        .split(',', 16)
        .map((value) =>
          /^(gres[:/])?gpu(:|$)/.test(value) ? { ...one, value } : { ...one, option: `--gres=${value}` },
        )
    : [one]

/** The options of one script. Each is reported as having no effect, unless another effect is recorded for it. */
export class ScriptOptions {
  readonly #file: string
  readonly #lines: ReturnType<typeof readDirectives>
  readonly #effects: Map<Directive, { effect: Effect; text?: string | undefined } | null>

  constructor(file: string, text: string) {
    this.#file = file
    this.#lines = readDirectives(text)
    const excess = this.#lines.directives[maxOptions]
    if (excess)
      throw this.refusal(excess, `expected at most ${maxOptions} options`, 'Remove some of the lines.')
    this.#effects = new Map(
      this.#lines.directives.flatMap(splitGres).map((one) => [one, { effect: 'ignored' }]),
    )
  }

  /** Returns the last line that has one of the options. */
  last(...options: string[]): Directive | undefined {
    return [...this.#effects.keys()].findLast(({ option }) => options.includes(option))
  }

  /** Records an effect. With null, the line asks for what the job does anyway. */
  record(line: Directive | undefined, effect: Effect | null, text?: string): void {
    if (line) this.#effects.set(line, effect && { effect, text: text && shortened(text) })
  }

  /**
   * Returns `given`, the job's own value for our `option`, or else that of the line. Throws ProblemError `invalid_spec`
   * if the line is needed, and `read` returns undefined for it.
   */
  choose<T>(
    line: Directive | undefined,
    {
      option,
      given,
      expected,
      read,
      format = String,
    }: {
      option: string
      given: T | undefined
      expected: string
      read: (value: string) => T | undefined
      format?: (value: T) => string
    },
  ): T | undefined {
    if (!line) return given
    const value = read(line.value)
    if (value !== undefined && format(given ?? value) === format(value))
      this.record(line, 'taken', `${option} ${format(value)}`)
    else if (given !== undefined) this.record(line, 'overridden')
    else throw this.refusal(line, `expected ${expected}`, `Change the line, or override it with ${option}.`)
    return given ?? value
  }

  /** Returns the error for a line. */
  refusal(line: Directive, why: string, hint: string): ProblemError {
    return invalidSpecField('/command', `${this.#file}, line ${line.line} (${textOf(line)}): ${why}`, hint)
  }

  /** Returns one note for each kind of effect. */
  notes(): Message[] {
    const lines = (effect: Effect) =>
      [...this.#effects]
        .filter(([, one]) => one?.effect === effect)
        .map(([one, recorded]) =>
          message('script.line', { text: recorded?.text ?? textOf(one), line: one.line }),
        )
    return (['taken', 'overridden', 'tasks', 'ignored', 'misplaced', 'foreign'] as const).flatMap((kind) => {
      const items = kind === 'misplaced' || kind === 'foreign' ? this.#lines[kind].map(String) : lines(kind)
      return items.length
        ? message(`script.${kind}`, { file: this.#file, items: limited<string | Message>(items) })
        : []
    })
  }
}
