// Reads a logged table. This runs in a worker, because parsing and sorting a large one would freeze the page.
import { inOrder } from '../../ui/order.ts'
import type { Sort } from '../../ui/table.ts'

/** A cell with `path` is a file, relative to the table's directory. MLflow's paths start at the top of the run. */
export type Cell = string | number | null | { readonly path: string; readonly isOfRun?: true }

export interface TableData {
  readonly columns: readonly string[]
  readonly rows: readonly (readonly Cell[])[]
  /** Whether columns were left out. */
  readonly partial: boolean
}

export interface TablePage extends TableData, Omit<PageRequest, 'size'> {
  readonly total: number
}

/** `sort.key` is the index of a column. */
export interface PageRequest {
  readonly sort: Sort | undefined
  readonly offset: number
  readonly size: number
}

const maxColumns = 100
const maxText = 5000

function cellOf(value: unknown): Cell {
  if (value == null || typeof value === 'number') return value ?? null
  if (typeof value === 'string') return value.length > maxText ? `${value.slice(0, maxText)}…` : value
  const { path, type, filepath } = value as Record<string, unknown>
  if (type === 'image' && typeof filepath === 'string') return { path: filepath, isOfRun: true }
  return typeof path === 'string' && /\.\w+$/.test(path) ? { path } : cellOf(JSON.stringify(value))
}

/** Python writes NaN and Infinity without quotes, which is not JSON. They become text. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|-?Infinity|NaN/g
    return JSON.parse(text.replaceAll(tokens, (token) => (token.startsWith('"') ? token : `"${token}"`)))
  }
}

/** Parses JSON with `columns` and `data`, a list of rows. Throws if it has another shape. */
export function parseTable(text: string): TableData {
  const { columns, data } = parseJson(text) as { columns: unknown[]; data: unknown[][] }
  const names = columns.slice(0, maxColumns).map((name) => String(name).slice(0, 200))
  const rows = data.map((row) => names.map((_, at) => cellOf(row[at])))
  return { columns: names, rows, partial: columns.length > maxColumns }
}

/** Sorts numbers before text. Empty cells, NaN and files come last in both directions. */
export function sortRows(rows: TableData['rows'], sort: Sort | undefined): TableData['rows'] {
  if (!sort) return rows
  const column = Number(sort.key)
  const sign = sort.descending ? -1 : 1
  const valueOf = (cell: Cell = null) => (cell === 'Infinity' || cell === '-Infinity' ? Number(cell) : cell)
  const kindOf = (cell: Cell) =>
    typeof cell === 'number' ? 0 : typeof cell === 'string' && cell !== 'NaN' ? 1 : 2
  return rows.toSorted((left, right) => {
    const a = valueOf(left[column])
    const b = valueOf(right[column])
    if (kindOf(a) !== kindOf(b) || kindOf(a) === 2) return kindOf(a) - kindOf(b)
    return sign * (typeof a === 'string' ? inOrder(a, b as string) : Number(a) - Number(b))
  })
}
