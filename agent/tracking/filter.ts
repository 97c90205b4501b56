// MLflow's search syntax: https://mlflow.org/docs/latest/ml/search/search-runs/
import { ProblemError } from '../../contract/api/problem.ts'

/** `min` and `max`, the extremes of a metric, are our additions. */
export interface Column {
  readonly kind: 'metric' | 'min' | 'max' | 'param' | 'tag' | 'attribute' | 'dataset'
  readonly key: string
}

export interface Condition extends Column {
  /** One of = != < <= > >= LIKE ILIKE IN, NOT IN, IS NULL and IS NOT NULL. */
  readonly operator: string
  readonly value: number | string | string[] | null
}

export interface Ordering extends Column {
  readonly descending: boolean
}

const maxConditions = 32
const maxPattern = 500
const kinds = new Map<string, Column['kind']>([
  ...(['metric', 'min', 'max', 'param', 'tag', 'attribute', 'dataset'] as const).map(
    (one) => [one, one] as const,
  ),
  ['parameter', 'param'],
  ['attr', 'attribute'],
  ['run', 'attribute'],
])

export const invalidSearch = (detail: string) =>
  new ProblemError('invalid_request', detail, {
    hint: "Write a filter such as: metrics.`val/loss` < 0.1 AND params.optimizer = 'adam'",
  })

/** Parses conditions that are joined by AND. The caller checks their keys and types. Throws ProblemError `invalid_request`. */
export function parseFilter(text: string): Condition[] {
  if (!text.trim()) return []
  const reader = new Reader(text, 'filter')
  const conditions: Condition[] = []
  do {
    const column = reader.column()
    const operator = reader
      .expect(/!=|<=|>=|[=<>]|(?:i?like|(?:not\s+)?in|is\s+(?:not\s+)?null)\b/iy, 'a comparison')
      .toUpperCase()
      .replaceAll(/\s+/g, ' ')
    const value = operator.startsWith('IS') ? null : operator.endsWith('IN') ? reader.list() : reader.value()
    if (operator.endsWith('LIKE') && String(value).length > maxPattern)
      throw invalidSearch(`A LIKE pattern can have at most ${maxPattern} characters.`)
    if (conditions.push({ ...column, operator, value }) > maxConditions)
      throw invalidSearch(`A filter can have at most ${maxConditions} conditions.`)
  } while (reader.take(/and\b/iy))
  reader.expect(/$/y, 'AND or the end (OR is not supported)')
  return conditions
}

/** Parses `COLUMN [ASC|DESC]`. Throws ProblemError `invalid_request`. */
export function parseOrdering(text: string): Ordering {
  const reader = new Reader(text, 'order')
  const column = reader.column()
  const descending = reader.take(/asc|desc/iy)?.toLowerCase() === 'desc'
  reader.expect(/$/y, 'ASC or DESC')
  return { ...column, descending }
}

const quoted = /'(?:[^']|'')*'|"(?:[^"]|"")*"|`(?:[^`]|``)*`/y
const unquote = (text: string) => text.slice(1, -1).replaceAll(text.charAt(0).repeat(2), text.charAt(0))

class Reader {
  readonly #text: string
  readonly #name: string
  #at = 0

  constructor(text: string, name: string) {
    this.#text = text
    this.#name = name
  }

  take(pattern: RegExp): string | undefined {
    while (/\s/.test(this.#text.charAt(this.#at))) this.#at++
    pattern.lastIndex = this.#at
    const found = pattern.exec(this.#text)?.[0]
    this.#at += found?.length ?? 0
    return found
  }

  expect(pattern: RegExp, expected: string): string {
    const found = this.take(pattern)
    if (found !== undefined) return found
    throw invalidSearch(`Invalid ${this.#name}: expected ${expected} at character ${this.#at + 1}.`)
  }

  column(): Column {
    const prefix = this.take(/\w{1,20}\./y) ?? 'attribute.'
    const kind = kinds.get(prefix.replace(/s?\.$/, ''))
    if (!kind)
      throw invalidSearch(`Unknown prefix "${prefix}" Use metrics, params, tags, attributes or datasets.`)
    const key = this.take(/[\p{L}\p{N}_./:-]+/uy) ?? unquote(this.expect(quoted, 'a key'))
    return { kind, key }
  }

  value(): string | number {
    const number = this.take(/[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?/iy)
    return number ? Number(number) : unquote(this.expect(quoted, 'a number or a quoted string'))
  }

  list(): string[] {
    const values = []
    this.expect(/\(/y, 'a list in parentheses')
    do values.push(unquote(this.expect(quoted, 'a quoted string')))
    while (this.take(/,(?!\s*\))/y))
    this.expect(/,?\s*\)/y, '")"')
    return values
  }
}
