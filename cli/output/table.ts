import { stripVTControlCharacters } from 'node:util'
import { harmless } from './harmless.ts'

export interface Column<T> {
  readonly title: string
  readonly cell: (item: T) => string
}

/** Left-aligned columns, two spaces between; no cell can move the cursor or colour what follows. */
export function table<T>(columns: readonly Column<T>[], items: readonly T[]): string {
  const rows = [columns.map((c) => c.title), ...items.map((item) => columns.map((c) => c.cell(item)))]
  const widths = columns.map((_, i) => Math.max(...rows.map((row) => width(row[i] ?? ''))))
  const lines = rows.map((row) =>
    row
      .map((cell, i) => cell + ' '.repeat((widths[i] ?? 0) - width(cell)))
      .join('  ')
      .trimEnd(),
  )
  return lines.join('\n') + '\n'
}

/** `key  value` lines of one object. */
export function properties(pairs: readonly (readonly [string, string])[]): string {
  const longest = Math.max(...pairs.map(([key]) => key.length))
  return pairs.map(([key, value]) => `${key.padEnd(longest)}  ${value}`.trimEnd() + '\n').join('')
}

/** Text that others wrote, made safe to print within a table: one line, without colours. */
export const plain = (text: string): string =>
  harmless(stripVTControlCharacters(text)).replaceAll(/[\t\n\r]/g, ' ')

const width = (cell: string) => [...stripVTControlCharacters(cell)].length
