import { Map as ImmutableMap, Set as ImmutableSet } from 'immutable'
import { derived } from './derived.ts'

type Table<Row> = ImmutableMap<string, Row>
type Entries = ImmutableMap<string, ImmutableSet<string>>

const none = ImmutableSet<string>()

/** A secondary index of an immutable table. It is built on first use, and then updated row by row. */
export class TableIndex<Row> {
  readonly #keysOf: (row: Row) => readonly string[]
  readonly #entries = derived<Table<Row>, Entries>()

  constructor(keysOf: (row: Row) => readonly string[]) {
    this.#keysOf = keysOf
  }

  /** Returns the rows that have the key. They are sorted by ID, so every replica sees the same order. */
  find(table: Table<Row>, key: string): Row[] {
    const ids = [...(this.#entriesOf(table).get(key) ?? [])].sort()
    return ids.flatMap((id) => table.get(id) ?? [])
  }

  count(table: Table<Row>, key: string): number {
    return this.#entriesOf(table).get(key, none).size
  }

  has(table: Table<Row>, key: string): boolean {
    return this.#entriesOf(table).has(key)
  }

  /** Carries the index over to a table that differs from `before` only in the row `id`. */
  update(before: Table<Row>, after: Table<Row>, id: string): void {
    let entries = this.#entries.get(before)
    if (!entries) return
    const [was, is] = [before.get(id), after.get(id)].map((row) => (row ? this.#keysOf(row) : []))
    for (const key of was ?? []) if (!is?.includes(key)) entries = without(entries, key, id)
    for (const key of is ?? []) if (!was?.includes(key)) entries = including(entries, key, id)
    this.#entries.set(after, entries)
  }

  #entriesOf(table: Table<Row>): Entries {
    let entries = this.#entries.get(table)
    if (entries) return entries
    entries = ImmutableMap()
    for (const [id, row] of table) for (const key of this.#keysOf(row)) entries = including(entries, key, id)
    this.#entries.set(table, entries)
    return entries
  }
}

const including = (entries: Entries, key: string, id: string): Entries =>
  entries.update(key, none, (ids) => ids.add(id))

function without(entries: Entries, key: string, id: string): Entries {
  const ids = entries.get(key, none).delete(id)
  return ids.size ? entries.set(key, ids) : entries.delete(key)
}
