// A field names one value of a run as filters do: `params.lr`, `metrics.loss` (the last value), `min.loss`,
// `max.loss`, `tags.team` or `attributes.status`.
import { attributes, statistics } from '../../messages/runs.ts'
import { figure } from '../../ui/format.ts'
import type { Subject } from './subjects.ts'

export const maxFields = 30
const prefix = '(?:attributes|params|tags|metrics|min|max)\\.'

/** Parses comma-separated fields. Keys can contain commas too. */
export const parseFields = (text: string): string[] =>
  [...new Set(text.split(new RegExp(`,(?=${prefix})`)))]
    .filter((field) => new RegExp(`^${prefix}.`).test(field))
    .slice(0, maxFields)

export function splitField(field: string): { kind: string; key: string } {
  const dot = field.indexOf('.')
  return { kind: field.slice(0, dot), key: field.slice(dot + 1) }
}

export const isMetric = (field: string): boolean => splitField(field).kind in statistics

export function titleOf(field: string): string {
  const { kind, key } = splitField(field)
  if (kind === 'attributes') return new Map(Object.entries(attributes)).get(key) ?? key
  return kind === 'min' || kind === 'max' ? `${key} (${statistics[kind]})` : key
}

/** Returns a parameter as text, or a metric as a number, which can be NaN or infinite. */
export function valueOf({ params, metrics }: Subject, field: string): string | number | undefined {
  const { kind, key } = splitField(field)
  if (kind === 'params') return params.get(key)
  const summary = metrics.get(key)
  return summary && Number(summary[kind === 'min' || kind === 'max' ? kind : 'last'])
}

/** Returns the text of a tooltip: the name, and one line for each field. */
export const describe = (subject: Subject, fields: readonly string[]): string =>
  [subject.name, ...fields.map((field) => `${titleOf(field)}: ${figure(valueOf(subject, field))}`)].join('\n')

/** The short names count only as whole words: "answer" contains `wer`, and "confidence" contains `fid`. */
const minimized =
  /loss|error|perplexity|latency|runtime|seconds|memory|drift|(?<![a-z])(?:err|ppl|nll|mse|mae|rmse|wer|cer|fid|time)(?![a-z])/i

/** Guesses from a metric's name whether lower values are better. */
export const lowerIsBetter = (key: string): boolean =>
  minimized.test(key.replaceAll(/([a-z])([A-Z])/g, '$1 $2'))

/** Orders metrics by how likely they are to be the result of a run: validation losses and scores come first. */
export function byRelevance(keys: readonly string[]): string[] {
  const score = (key: string) =>
    2 * Number(/loss|acc|score|f1|auc|error|reward/i.test(key)) +
    Number(/^(val|eval|test)/i.test(key)) -
    Number(key.startsWith('system/'))
  return keys.toSorted((a, b) => score(b) - score(a))
}
