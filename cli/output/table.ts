import { stripVTControlCharacters } from 'node:util'
import { sanitize } from './sanitize.ts'

export interface Column<T> {
  readonly title: string
  readonly cell: (item: T) => string
}

/** Formats items as left-aligned columns separated by two spaces. Pass untrusted cell text through `plain`. */
export function table<T>(columns: readonly Column<T>[], items: readonly T[]): string {
  const rows = [columns.map((c) => c.title), ...items.map((item) => columns.map((c) => c.cell(item)))]
  const widths = columns.map((_, i) => rows.reduce((max, row) => Math.max(max, width(row[i] ?? '')), 0))
  const lines = rows.map((row) =>
    row
      .map((cell, i) => cell + ' '.repeat((widths[i] ?? 0) - width(cell)))
      .join('  ')
      .trimEnd(),
  )
  return lines.join('\n') + '\n'
}

/** Formats one object as aligned `key  value` lines. */
export function properties(pairs: readonly (readonly [string, string])[]): string {
  const longest = Math.max(...pairs.map(([key]) => key.length))
  return pairs.map(([key, value]) => `${key.padEnd(longest)}  ${value}`.trimEnd() + '\n').join('')
}

/** Makes untrusted text safe for a table cell: one line, without colours or control characters. */
export const plain = (text: string): string =>
  sanitize(stripVTControlCharacters(text)).replaceAll(/[\t\n\r]/g, ' ')

const width = (cell: string) => [...stripVTControlCharacters(cell)].length
