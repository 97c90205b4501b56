// Fills {{name}} in a parsed document. A value never becomes YAML or shell syntax.
import { z } from 'zod'
import { limits } from '../api/limits.ts'
import type { FieldError } from '../api/problem-schema.ts'
import { pointer } from '../api/problem.ts'
import { nearest } from '../grammar/nearest.ts'
import { Literal, spellingOf, withoutSpelling } from '../grammar/spelling.ts'
import { type Document, isDocument } from './document.ts'

export const Scalar = z.union([z.string(), z.number(), z.boolean()])
export type Scalar = z.output<typeof Scalar>
/** A scalar with the spelling that the user gave it. */
export const Written = z.union([...Scalar.options, Literal])
export type Written = z.output<typeof Written>
/** null stands for an optional parameter without a value. */
export type Value = Written | Written[] | null

/** Returns the text of a value, or of each of its items. */
export const wordsOf = (value: Value | undefined): string[] => [value ?? []].flat().map(spellingOf)

export const ParameterName = z
  .string({ error: 'expected a name' })
  .max(100, { abort: true })
  .regex(/^[A-Za-z][\w-]*(\.[\w-]+)*$/, 'expected a name such as lr or training.batch_size')

const placeholders = /(\\?)\{\{ ?([A-Za-z][\w.-]{0,99}) ?\}\}/g
const plainWord = /^([\w@%+:,./-]+|\{\{[\w.-]+\}\})$/
const shell = /(^|\/)(ba|da|z|k|a)?sh$/
/** In these constructs, the shell interprets the content of a variable, or does not expand it. */
const evaluates =
  /\b(eval|let|ssh|xargs|(?<![.-])(ba|da|z|k|a)?sh(?! +[\w./]+\.sh))\b|(?<![\w./-])(su|trap|watch) |\$\{?(SHELL|BASH)\b|\(\(|\[\[|\$\[|<</

/** Returns a document in which text that looks like a placeholder is escaped, so that it can become a template. */
export function escapePlaceholders<T>(value: T): T {
  if (typeof value === 'string') return value.replace(placeholders, '\\$&') as T
  if (Array.isArray(value)) return value.map(escapePlaceholders) as T
  if (!isDocument(value) || value.sweep) return value
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, escapePlaceholders(one)])) as T
}

/**
 * Replaces the placeholders in the strings of a document. A string that is one placeholder takes the value's type. null
 * removes a list item, or a field that is one placeholder. A sweep within the document retains its own placeholders.
 */
export function fill(document: Document, values: ReadonlyMap<string, Value>) {
  const filler = new Filler(values)
  const filled = filler.fill(document, { path: [], inSweep: false, isScript: false }) as Document
  return { document: filled, used: filler.used, errors: filler.errors }
}

interface Place {
  readonly path: readonly (string | number)[]
  readonly inSweep: boolean
  readonly isScript: boolean
  readonly entrypoint?: readonly string[] | undefined
}

class Filler {
  readonly used = new Set<string>()
  readonly errors: FieldError[] = []
  readonly #values: ReadonlyMap<string, Value>
  #bytes = 0

  constructor(values: ReadonlyMap<string, Value>) {
    this.#values = values
  }

  fill(node: unknown, place: Place): unknown {
    if (typeof node === 'string') return this.#text(node, place)
    if (Array.isArray(node)) return this.#list(node, place)
    if (!isDocument(node)) return node
    const inherited = {
      inSweep: place.inSweep || 'sweep' in node,
      entrypoint: node.entrypoint === undefined ? place.entrypoint : endOf(node.entrypoint),
    }
    const isSpec = !place.path.some((key) => key === 'parameters' || key === 'env')
    const entries = Object.entries(node).map(([key, inner]) => {
      const isScript = isSpec && (key === 'command' || key === 'parameter')
      return [key, this.fill(inner, { ...inherited, path: [...place.path, key], isScript })] as const
    })
    return Object.fromEntries(entries.filter(([, inner]) => inner !== undefined))
  }

  #list(items: unknown[], place: Place): unknown[] {
    const before = place.isScript ? (place.entrypoint ?? []) : []
    const script = scriptIndex([...before, ...items]) - before.length
    return items.flatMap((item, at) => {
      const filled = this.fill(item, { ...place, path: [...place.path, at], isScript: at === script })
      if (typeof item !== 'string') return [filled]
      const lacksValue = [...item.matchAll(placeholders)].some(
        ([, , name = '']) => this.#values.get(name) === null,
      )
      if (lacksValue && at !== script) return []
      return place.path.includes('parameters') ? filled : [filled].flat().map(spellingOf)
    })
  }

  #text(text: string, place: Place): unknown {
    const script = place.isScript ? new Script(text) : undefined
    let whole: Value | undefined
    const filled = text.replace(placeholders, (match, escape: string, name: string, at: number) => {
      if (escape) return place.inSweep ? match : match.slice(1)
      const value = this.#valueOf(name, place)
      if (value === undefined) return match
      if (match === text) whole = value
      const words = wordsOf(value)
      if (!script || words.every((word) => plainWord.test(word))) return words.join(' ')
      if (script.isEvaluated)
        this.#refuse(
          place,
          `the value of ${name} cannot contain spaces or special characters, because this script may evaluate it; pass it in "env" instead`,
        )
      return words.map((word) => script.reference(word, at)).join(' ')
    })
    if (script) return script.assignments.join('') + filled
    return whole === undefined ? filled : valueAt(place, whole)
  }

  #valueOf(name: string, place: Place): Value | undefined {
    if (this.#bytes > limits.specBytes || this.errors.length >= 20) return undefined
    const value = this.#values.get(name)
    if (value !== undefined) {
      this.used.add(name)
      this.#bytes += JSON.stringify(value).length
      if (this.#bytes > limits.specBytes) this.#refuse(place, 'the values are too large for a spec')
    } else if (!place.inSweep) {
      const meant = nearest(name, this.#values.keys())
      const remedy = meant ? `did you mean {{${meant}}}?` : `declare it, or write \\{{${name}}} for this text`
      this.#refuse(place, `unknown parameter {{${name}}}; ${remedy}`)
    }
    return value
  }

  #refuse({ path }: Place, message: string): void {
    this.errors.push({ pointer: pointer(path), message })
  }
}

/** Returns what replaces a string that is one placeholder. Only the cluster's own fields, such as `replicas`, drop the spelling. */
function valueAt({ path }: Place, value: Value): unknown {
  if (value === null) return undefined
  if (path.at(-2) === 'env' || path.at(-2) === 'variables') return wordsOf(value).join(' ')
  if (path.includes('parameters') || typeof path.at(-1) === 'number') return value
  if (!Array.isArray(value)) return withoutSpelling(value)
  return path.at(-1) === 'args' ? wordsOf(value) : value.map(withoutSpelling)
}

/** Returns enough of an entrypoint to recognize a shell. It is read again for every command, so it must be short. */
const endOf = (entrypoint: unknown): string[] =>
  [entrypoint]
    .flat()
    .filter((word) => typeof word === 'string')
    .slice(-32)
    .map((word) => word.slice(-64))

/** Returns the index of the script in a command such as `bash -lc SCRIPT`, or -1. */
function scriptIndex(words: readonly unknown[]): number {
  const after = (start: number, pattern: RegExp) =>
    words.findIndex((word, at) => at > start && typeof word === 'string' && pattern.test(word))
  const program = after(-1, shell)
  const option = program < 0 ? -1 : after(program, /^-(?=[a-z]*c)[a-z]+$/)
  // The word after -o names a shell option.
  return option < 0 ? -1 : after(option, /^(?![-+]|(pipefail|errexit|nounset|xtrace)$)/)
}

/**
 * Passes values to a shell script through variables that are set at its start. The script's quotes only decide how a
 * variable is written, so a mistake in reading them cannot turn a value into code.
 */
class Script {
  readonly assignments: string[] = []
  readonly isEvaluated: boolean
  readonly #text: string
  #read = 0
  #quote = ''

  constructor(text: string) {
    this.#text = text
    this.isEvaluated = evaluates.test(text)
  }

  /** Returns the text that expands to `word` at an offset. Offsets must not decrease. */
  reference(word: string, at: number): string {
    for (; this.#read < at; this.#read++) {
      const char = this.#text.charAt(this.#read)
      if (char === '\\' && this.#quote !== "'") this.#read++
      else if (char === this.#quote) this.#quote = ''
      else if (!this.#quote && `"'`.includes(char)) this.#quote = char
      else if (!this.#quote && char === '#' && !this.#text.charAt(this.#read - 1).trim()) this.#quote = '\n'
    }
    // The length makes the names differ if a sweep fills the result of a template.
    const name = `_value${this.#text.length}_${this.assignments.length}`
    this.assignments.push(`${name}='${word.replaceAll("'", `'\\''`)}'; `)
    if (this.#quote === '"') return `\${${name}}`
    return this.#quote === "'" ? `'"$${name}"'` : `"$${name}"`
  }
}
