import type { Level } from 'level'
import type { Archived, WorkloadRow } from '../state/state.ts'
import type { ArchiveChange } from '../state/transaction.ts'
import { safe } from './audit-table.ts'
import { decode, encode, keyOnly } from './checked.ts'

export type { ArchiveChange }

const records = 'h!'

/** Lists are in this order, the newest last: by when it was made, then by id. */
export const archiveOrder = ({ created_at, id }: Pick<WorkloadRow, 'created_at' | 'id'>): string =>
  `${created_at} ${id}`

/** By what an archived experiment is found. */
export type Finder = 'id' | 'name' | 'code'
const found = (by: Finder, value: string) => `i!${by}!${safe(value)}!`

/** Experiments that ended long ago, in the state database: records in the order of lists, and what finds them. */
export class ArchiveTable {
  readonly #db: Level<string, Buffer>

  constructor(db: Level<string, Buffer>) {
    this.#db = db
  }

  /** What a change writes, or deletes where there is no value. */
  *rowsOf({ record, kept }: ArchiveChange): Generator<[key: string, value: Buffer | undefined]> {
    const { id, name, spec } = record.workload
    const order = archiveOrder(record.workload)
    yield [records + order, kept ? encode(record) : undefined]
    const upload = spec.code?.upload
    const finders = [found('id', id), found('name', name), ...(upload ? [found('code', upload)] : [])]
    for (const finder of finders) yield [finder + order, kept ? keyOnly : undefined]
  }

  /** The newest first, at most so many. */
  async find(by: Finder, value: string, limit: number): Promise<Archived[]> {
    const prefix = found(by, value)
    const keys = await this.#db.keys({ gt: prefix, lt: `${prefix}\uffff`, reverse: true, limit }).all()
    const names = keys.map((key) => records + key.slice(prefix.length))
    const values = await this.#db.getMany(names)
    return values.flatMap((value, at) => (value ? [decode(names[at] ?? '', value) as Archived] : []))
  }

  /** As it is at the moment of the call, however late it is read; the newest first, before a place in that order. */
  newestFirst(before?: string): Reading {
    const lt = before === undefined ? `${records}\uffff` : records + before
    const rows = this.#db.iterator({ gt: records, lt, reverse: true })
    return {
      async *[Symbol.asyncIterator]() {
        for await (const [key, value] of rows) yield decode(key, value) as Archived
      },
      close: () => rows.close(),
    }
  }
}

/** To be read to its end, or closed. */
export interface Reading extends AsyncIterable<Archived> {
  close(): Promise<void>
}
