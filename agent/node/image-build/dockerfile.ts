// Reads the syntax of a Dockerfile. See https://docs.docker.com/reference/dockerfile/.
import { z } from 'zod'
import { ProblemError } from '../../../contract/index.ts'

export interface Heredoc {
  /** The word that opens it, such as `<<-"EOF"`. */
  readonly word: string
  readonly name: string
  readonly content: string
}

export interface Instruction {
  readonly line: number
  /** In upper case. */
  readonly keyword: string
  readonly flags: readonly (readonly [name: string, value: string])[]
  /** The rest of the instruction, on one line. */
  readonly text: string
  readonly heredocs: readonly Heredoc[]
}

const mostInstructions = 500

export const dockerfileError = ({ line }: { line: number }, why: string) =>
  new ProblemError('invalid_spec', `Dockerfile line ${line}: ${why}`, {
    hint: 'See /docs/guide/images in the console.',
  })

/** Splits at spaces outside quotes. The words retain their quotes. */
export const wordsOf = (text: string): string[] => text.match(/(?:\\.|"(?:\\.|[^"\\])*"|'[^']*'|\S)+/g) ?? []

/** Returns the arguments of the JSON form, or undefined for the shell form. */
export function jsonForm(text: string): string[] | undefined {
  try {
    return z.array(z.string()).safeParse(JSON.parse(text)).data
  } catch {
    return undefined
  }
}

/** Returns the instructions of a Dockerfile. Throws ProblemError `invalid_spec`. */
export function parseDockerfile(source: string): Instruction[] {
  const lines = source.replace(/^\uFEFF/, '').split(/\r?\n/)
  checkDirectives(lines)
  const count = lines.length
  const instructions: Instruction[] = []
  while (lines.length) {
    const line = count - lines.length + 1
    const whole = takeLine(lines)
    const [head = '', word, options = ''] = /^(\S+)((?:\s+--\S+)*)/.exec(whole) ?? []
    const text = whole.slice(head.length).trim()
    if (!word) continue
    // Docker would join such a line with the next one.
    if (whole.endsWith('\\')) throw dockerfileError({ line }, 'The instruction ends in a backslash.')
    const keyword = word.toUpperCase()
    const flags = [...options.matchAll(/--([^\s=]*)=?(\S*)/g)].map(
      ([, name = '', value = '']) => [name, value] as const,
    )
    const opening = ['RUN', 'COPY', 'ADD'].includes(keyword)
      ? wordsOf(text.replace(/(\s|^)(<<-?) +(?=["'A-Z])/g, '$1$2'))
      : []
    const heredocs = opening.flatMap((one) => takeHeredoc(one, lines, line))
    if (instructions.push({ line, keyword, flags, text, heredocs }) > mostInstructions)
      throw dockerfileError({ line }, `A Dockerfile can have at most ${mostInstructions} instructions.`)
  }
  return instructions
}

function checkDirectives(lines: readonly string[]): void {
  for (const [at, text] of lines.entries()) {
    const [, name, value = ''] = /^#\s*(syntax|escape|check)\s*=\s*(\S+)/.exec(text.toLowerCase()) ?? []
    if (!name) return
    if (name === 'escape' ? value !== '\\' : name === 'syntax' && !/(^|\/)docker\/dockerfile\b/.test(value))
      throw dockerfileError(
        { line: at + 1 },
        `The directive ${name}=${value} is not supported. Use the standard syntax.`,
      )
  }
}

/** Removes one line with its continuations. A comment gives an empty text. */
function takeLine(lines: string[]): string {
  let joined = ''
  do {
    const text = lines.shift()?.trimEnd() ?? ''
    if (/^\s*(#|$)/.test(text)) continue
    if (!text.endsWith('\\')) return (joined + text).trim()
    joined += text.slice(0, -1)
  } while (joined && lines.length)
  return joined.trim()
}

function takeHeredoc(word: string, lines: string[], line: number): Heredoc[] {
  const [, dash, , name] = /^\d*<<(-?)(["']?)(\w[\w.-]*)\2$/.exec(word) ?? []
  if (!name) return []
  const strip = (text: string) => (dash ? text.replace(/^\t+/, '') : text)
  const end = lines.findIndex((text) => strip(text) === name)
  if (end < 0) throw dockerfileError({ line }, `The heredoc ${word} has no closing line ${name}.`)
  const body = lines.splice(0, end + 1).slice(0, -1)
  return [{ word, name, content: body.map((text) => `${strip(text)}\n`).join('') }]
}

export type Variables = Pick<ReadonlyMap<string, string>, 'get'>

/** Substitutes `$NAME` and `${NAME}`, also with `-`, `+`, `:-` or `:+`. Throws ProblemError `invalid_spec` for other forms. */
export function substitute(at: Instruction, text: string, variables: Variables): string {
  const reference = /\\[$\\]|\$(\w+)|\$\{(\w+)(?:(:?)([-+])((?:[^{}]|\{\w+\})*))?\}|\$\{/g
  return text.replace(
    reference,
    (whole, ...[bare, name = bare, colon, sign, word = '']: (string | undefined)[]) => {
      if (whole.startsWith('\\')) return whole.slice(1)
      if (!name)
        throw dockerfileError(at, 'Only ${NAME}, ${NAME:-WORD} and ${NAME:+WORD} are supported outside RUN.')
      const value = variables.get(name)
      const isSet = colon ? !!value : value !== undefined
      return sign === (isSet ? '+' : '-') ? substitute(at, word, variables) : (value ?? '')
    },
  )
}

/** Substitutes the variables of a word, and removes its quotes. Throws ProblemError `invalid_spec`. */
export function expand(at: Instruction, word: string, variables: Variables): string {
  const part = /\\(.)|'([^']*)'|"((?:\\.|[^"\\])*)"|(?:\$\{[^{}]*\}|[^\\'"])+/g
  return word.replace(part, (whole, ...[escaped, single, double]: (string | undefined)[]) => {
    return (
      escaped ??
      single ??
      substitute(at, double?.replaceAll('\\"', '"') ?? whole.replaceAll(/["']/g, ''), variables)
    )
  })
}

export const flagOf = ({ flags }: Instruction, name: string): string | undefined =>
  flags.find(([key]) => key === name)?.[1]

/** Throws ProblemError `invalid_spec` if the instruction has other flags than the known ones. */
export function checkFlags(at: Instruction, known: readonly string[]): void {
  for (const [name] of at.flags)
    if (!known.includes(name))
      throw dockerfileError(
        at,
        `${at.keyword} --${name} is not supported. Remove it, or build with Docker and use \`submarine image import\`.`,
      )
}

export const pairOf = (text: string) => text.split(/=(.*)/s, 2) as [name: string, value?: string]

/** Returns the expanded names and values of ENV or LABEL, also of the old form `NAME VALUE`. */
export const pairsOf = (at: Instruction, variables: Variables): [string, string][] =>
  (/^[^\s=]+\s/.test(at.text) ? [at.text.replace(/\s+/, '=')] : wordsOf(at.text))
    .map(pairOf)
    .map(([name, value = '']) => [expand(at, name, variables), expand(at, value, variables)])

/** Returns a word that Docker reads literally. */
export const quoted = (text: string): string => `"${text.replace(/[\\"$]/g, '\\$&').replaceAll('\n', ' ')}"`
