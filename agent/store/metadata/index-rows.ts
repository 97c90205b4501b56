// The layout of the archive's indexes and totals in the state database.
import type { DataAmount } from '../../../contract/cluster/data.ts'
import type { Archived } from '../../state/state.ts'
import {
  archiveIndexes,
  archiveTotals,
  type Groups,
  type IndexDefinition,
  type IndexName,
  itemsOfRecord,
  type Total,
} from './archive-indexes.ts'
import { archiveOrder } from './archive-table.ts'

/**
 * Either one key, whose matches come newest first and start before the given `archiveOrder`, or the keys from `from` up to
 * but not including `to`, whose matches come in any order.
 */
export type IndexRange =
  | { readonly key: string; readonly before?: string | undefined }
  | { readonly from: string; readonly to: string }

export interface IndexEntry {
  readonly key: string
  /** The record's `archiveOrder`. */
  readonly order: string
  readonly value: unknown
}

/** An entry with the key of its database row, and its record if that is at hand. */
export type IndexRow = IndexEntry & { readonly row: string; readonly record?: Archived }

export const indexPrefix = 'd!'
const prefixOf = (name: IndexName) => `${indexPrefix}${name}!`
export const totalsPrefix = (name: string): string => `${indexPrefix}total!${name}!`

/** Returns the database keys of a range. A NUL ends each index key, so that the rows sort as those keys do. */
export function boundsOf(name: IndexName, range: IndexRange): { gte: string; lt: string } {
  if ('from' in range) return { gte: prefixOf(name) + range.from, lt: prefixOf(name) + range.to }
  const gte = `${prefixOf(name)}${range.key}\0`
  return { gte, lt: gte + (range.before ?? '\uffff') }
}

export function parseRow(name: IndexName, row: string, value: unknown): IndexRow {
  const end = row.lastIndexOf('\0')
  return { row, key: row.slice(prefixOf(name).length, end), order: row.slice(end + 1), value }
}

/** Returns a record's rows in one index: all of them, or those in a range. */
export function indexRowsOf(name: IndexName, record: Archived, range?: IndexRange): IndexRow[] {
  const index: IndexDefinition = archiveIndexes[name]
  const order = archiveOrder(record.workload)
  const bounds = range && boundsOf(name, range)
  return [...new Set(index.keys(record))].flatMap((key) => {
    const row = `${prefixOf(name)}${key}\0${order}`
    if (bounds && (row < bounds.gte || row >= bounds.lt)) return []
    return { row, key, order, value: index.value?.(record), record }
  })
}

/** Totals, or changes of totals, by the key of their database row. */
export class Sums extends Map<string, DataAmount> {
  add(row: string, { items, bytes }: DataAmount): void {
    const known = this.get(row) ?? { items: 0, bytes: 0 }
    this.set(row, { items: known.items + items, bytes: known.bytes + bytes })
  }

  count(record: Archived, sign: 1 | -1): this {
    for (const item of itemsOfRecord(record))
      for (const [name, groupOf] of Object.entries(archiveTotals)) {
        const group = groupOf(item)
        if (group)
          this.add(totalsPrefix(name) + JSON.stringify(group), { items: sign, bytes: sign * item.bytes })
      }
    return this
  }

  list<Name extends keyof Groups>(name: Name): Total<Name>[] {
    const prefix = totalsPrefix(name)
    return [...this]
      .filter(([row, { items }]) => items > 0 && row.startsWith(prefix))
      .map(([row, amount]) => ({ ...(JSON.parse(row.slice(prefix.length)) as Groups[Name]), ...amount }))
  }
}
