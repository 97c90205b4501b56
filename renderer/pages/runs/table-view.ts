import { parentTag, type Run } from '../../../contract/tracking/run.ts'
import type { Sort } from '../../ui/table.ts'
import { byRelevance, parseFields, splitField } from './fields.ts'
import { sourceTags } from './subjects.ts'
import { groupTag } from './tags.ts'

/** Parses the URL's `sort` parameter: a field, with `-` in front for descending order. */
export function parseSort(text: string): Sort | undefined {
  const [key] = parseFields(text.replace(/^-/, ''))
  return key ? { key, descending: text.startsWith('-') } : undefined
}

export const sortText = (sort: Sort | undefined): string | undefined =>
  sort && (sort.descending ? '-' : '') + sort.key

export function orderBy(sort: Sort | undefined): string[] {
  if (!sort) return []
  const { kind, key } = splitField(sort.key)
  const quote = key.includes('`') ? '"' : '`'
  return [`${kind}.${quote}${key}${quote} ${sort.descending ? 'DESC' : 'ASC'}`]
}

/** Returns a filter in MLflow's syntax. Text without a comparison finds the names that contain all of its words. */
export function filterOf(text: string): string {
  // A name such as `lr=0.1` is not a comparison.
  if (
    /^\s*(attributes|params|tags|metrics|min|max|datasets)\.|[<>]|\s!?=|=\s*['"]|\s(i?like|in)\s*['"(]/i.test(
      text,
    )
  )
    return text
  const words = text.match(/[^\s'"\\]+/g) ?? []
  return words.map((word) => ['attributes.run_name', 'ILIKE', `'%${word}%'`].join(' ')).join(' AND ')
}

export const childrenFilter = (id: string): string => `tags.\`${parentTag}\` = '${id}'`

export function groupFilter(group: string): string {
  const quote = group.includes("'") ? '"' : "'"
  return `tags.\`${groupTag}\` = ${quote}${group}${quote}`
}

/** The command and the failure reason get a column only if one of `runs` has a task or a reason. */
export function defaultFields(
  keys: Record<'params' | 'metrics' | 'tags', readonly string[]>,
  runs: readonly Run[] = [],
): string[] {
  return [
    'attributes.status',
    ...(keys.tags.includes(groupTag) ? [`tags.${groupTag}`] : []),
    ...byRelevance(keys.metrics)
      .slice(0, 3)
      .map((key) => `metrics.${key}`),
    ...keys.params.slice(0, 3).map((key) => `params.${key}`),
    'attributes.start_time',
    'attributes.duration',
    ...(runs.some(({ job }) => job) ? ['attributes.command'] : []),
    ...(runs.some(({ reason }) => reason) ? ['attributes.reason'] : []),
  ]
}

/** Returns the keys that a search must return to fill these columns. */
export const keysFor = (fields: readonly string[]): string[] => [
  parentTag,
  sourceTags.script,
  ...fields.map(splitField).flatMap(({ kind, key }) => (kind === 'attributes' ? [] : key)),
]

/** Moves nested runs below their parents. Users can set any parent, so cycles are tolerated. */
export function nested(runs: readonly Run[]): Run[] {
  const ordered = new Set<Run>()
  const add = (run: Run) => {
    if (ordered.has(run)) return
    ordered.add(run)
    runs.filter(({ tags }) => tags[parentTag] === run.id).forEach(add)
  }
  runs.filter(({ tags }) => !runs.some(({ id }) => id === tags[parentTag])).forEach(add)
  runs.forEach(add)
  return [...ordered]
}
