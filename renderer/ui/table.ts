import type { Snippet } from 'svelte'
import { inOrder } from './order.ts'

export interface Column<T> {
  readonly key: string
  readonly title: string
  /** Renders a cell. It receives the column's key, so that several columns can share one snippet. */
  readonly cell?: Snippet<[row: T, key: string]>
  /** Use this instead of `cell` for plain text. */
  readonly text?: (row: T) => string | number | null | undefined
  /** Returns the sort key. Without it, the column is not sortable. Null sorts last in both directions. */
  readonly by?: (row: T) => string | number | null
  /** The server can sort by this column. */
  readonly sortable?: boolean
  /** Aligns the column to the right, for numbers. */
  readonly end?: boolean
  /** This cell carries the row's link. */
  readonly link?: boolean
  /** Left out on narrow windows. */
  readonly wideOnly?: boolean
  /** Fills the remaining width, and truncates long text with an ellipsis. */
  readonly grow?: boolean
  /** The title is for assistive tools only: the cells explain themselves. */
  readonly quiet?: boolean
}

export interface Sort {
  readonly key: string
  readonly descending: boolean
}

export function sorted<T>(
  rows: readonly T[],
  columns: readonly Column<T>[],
  sort: Sort | undefined,
): readonly T[] {
  const by = columns.find((column) => column.key === sort?.key)?.by
  if (!by || !sort) return rows
  const sign = sort.descending ? -1 : 1
  return rows.toSorted((left, right) => {
    const a = by(left)
    const b = by(right)
    if (a === null || b === null) return a === b ? 0 : a === null ? 1 : -1
    const order = typeof a === 'string' && typeof b === 'string' ? inOrder(a, b) : Number(a) - Number(b)
    return order * sign
  })
}

/** Cycles a column's sort order: ascending, descending, unsorted. */
export function nextSort(sort: Sort | undefined, key: string): Sort | undefined {
  if (sort?.key !== key) return { key, descending: false }
  return sort.descending ? undefined : { key, descending: true }
}
