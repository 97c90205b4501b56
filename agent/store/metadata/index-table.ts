import { setTimeout as delay } from 'node:timers/promises'
import type { Level } from 'level'
import type { DataAmount } from '../../../contract/cluster/data.ts'
import type { Archived } from '../../state/state.ts'
import { Lane } from '../disk.ts'
import { archiveIndexes, type Groups, type IndexName } from './archive-indexes.ts'
import { type ArchiveChange, archiveOrder, type ArchiveTable, type Reading } from './archive-table.ts'
import { allOf, anyOf, type ArchiveFilter, indexCursor, SearchDays } from './archive-search.ts'
import {
  boundsOf,
  indexPrefix,
  type IndexRange,
  type IndexRow,
  indexRowsOf,
  parseRow,
  Sums,
  totalsPrefix,
} from './index-rows.ts'
import { type Change, decode, encode, keyOnly, operationOf, StateDamaged } from './record-checksum.ts'

/** These sort before and after every `archiveOrder`. */
const nothing = ' '
const everything = '\uffff'
/** Exists during a build. The last flush may still say that the indexes are complete. */
const buildingKey = 'm!indexing'
const retryMs = 10_000
const names = Object.keys(archiveIndexes) as IndexName[]

/** Stores the indexes and totals of the archive. Each change is written in the same batch as its record. */
export class IndexTable {
  readonly #db: Level<string, Buffer>
  readonly #archive: ArchiveTable
  /** Totals are read and then written, so the steps of a build and the changes of records take turns. */
  readonly #lane = new Lane()
  /** The rows cover exactly the records up to this `archiveOrder`. It is empty if they must be deleted first. */
  #upTo = ''
  readonly #searchDays = new SearchDays()
  #stopped = new AbortController()
  #building: Promise<void> | undefined

  constructor(db: Level<string, Buffer>, archive: ArchiveTable) {
    this.#db = db
    this.#archive = archive
  }

  /** Until this is true, readers must scan the records. */
  get isComplete(): boolean {
    return this.#upTo === everything
  }

  /** Returns whether the stored rows are from a build that has not ended. */
  async wasInterrupted(): Promise<boolean> {
    return (await this.#db.get(buildingKey)) !== undefined
  }

  /** Declares that the stored rows match the records. */
  trust(): void {
    this.#upTo = everything
  }

  /** Replaces all rows in the background, unless they are complete. Resolves when it is done or stopped. */
  async build(): Promise<void> {
    if (this.isComplete) return
    await (this.#building ??= this.#build().finally(() => (this.#building = undefined)))
  }

  /** Ends a build. The next one starts over. */
  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#building
    this.#stopped = new AbortController()
  }

  /** Passes the rows for these changes to `write`, which must store them atomically with the records. */
  update(changes: readonly ArchiveChange[], write: (rows: Change[]) => Promise<void>): Promise<void> {
    if (!changes.length) return write([])
    return this.#lane.run(async () => {
      const covered = changes.filter(({ record }) => archiveOrder(record.workload) <= this.#upTo)
      let rows: Change[] = []
      try {
        rows = await this.#rowsFor(await this.#archive.getMany(ordersOf(covered)), keptOf(covered))
      } catch (error) {
        if (!(error instanceof StateDamaged)) throw error
        this.#discard()
      }
      await write(rows)
    })
  }

  /** Yields the stored rows of a range, in descending order. */
  async *rows(name: IndexName, range: IndexRange): AsyncGenerator<IndexRow> {
    for await (const [row, value] of this.#db.iterator({ ...boundsOf(name, range), reverse: true }))
      yield parseRow(name, row, value.length > keyOnly.length ? this.#decode(row, value) : undefined)
  }

  /** Like `ArchiveTable.newestFirst`, but skips the records that the indexes rule out. */
  matching(before: string | undefined, { labels, search }: ArchiveFilter): Reading {
    const archive = this.#archive
    if (!this.isComplete || (!labels.length && !search)) return archive.newestFirst(before)
    const snapshot = this.#db.snapshot()
    const source = { db: this.#db, snapshot, decode: this.#decode.bind(this) }
    const withLabel = (key: string) => indexCursor(source, boundsOf('label', { key }).gte)
    const cursors = labels.map((group) => anyOf(group.map(withLabel)))
    const texts = boundsOf('text', { key: '' }).gte
    if (search)
      cursors.unshift(this.#searchDays.cursor(source, texts, search), indexCursor(source, texts, search))
    return {
      async *[Symbol.asyncIterator]() {
        await using _ = snapshot
        const orders: string[] = []
        // Many readers need only the first record, and a record can be megabytes.
        let perRead = 1
        for await (const order of allOf(cursors, before)) {
          if (orders.push(order) < perRead) continue
          yield* await archive.getMany(orders.splice(0), { snapshot })
          perRead = Math.min(2 * perRead, 16)
        }
        yield* await archive.getMany(orders, { snapshot })
      },
      close: () => snapshot.close(),
    }
  }

  /** Returns totals as of the call, with changes that may or may not have been written. */
  async totals(name: keyof Groups, changes: readonly ArchiveChange[]): Promise<Sums> {
    await using snapshot = this.#db.snapshot()
    const sums = new Sums()
    const gt = totalsPrefix(name)
    for await (const [row, value] of this.#db.iterator({ gt, lt: gt + everything, snapshot }))
      sums.add(row, this.#decode(row, value) as DataAmount)
    for (const record of await this.#archive.getMany(ordersOf(changes), { snapshot })) sums.count(record, -1)
    for (const record of keptOf(changes)) sums.count(record, 1)
    return sums
  }

  #decode(row: string, value: Buffer): unknown {
    try {
      return decode(row, value)
    } catch (error) {
      this.#discard()
      throw error
    }
  }

  #discard(): void {
    this.#upTo = ''
    void this.build()
  }

  async #build(): Promise<void> {
    const { signal } = this.#stopped
    while (!this.isComplete && !signal.aborted)
      try {
        if (!this.#upTo) await this.#clear()
        await this.#lane.run(() => this.#extend())
      } catch {
        // Readers and flushes report a corrupt record or a full disk themselves.
        await Promise.allSettled([delay(retryMs, undefined, { signal, ref: false })])
      }
  }

  /** This can take seconds, so it only waits for the change in progress. Later ones write no rows. */
  async #clear(): Promise<void> {
    await this.#lane.run(() => this.#db.put(buildingKey, keyOnly, { sync: true }))
    await this.#db.clear({ gt: indexPrefix, lt: indexPrefix + everything })
    this.#upTo = nothing
  }

  async #extend(): Promise<void> {
    const from = this.#upTo
    if (!from) return
    const records = await this.#archive.someAfter(from)
    await this.#db.batch((await this.#rowsFor([], records)).map(operationOf))
    const last = records.at(-1)
    if (!last) await this.#db.del(buildingKey)
    if (this.#upTo === from) this.#upTo = last ? archiveOrder(last.workload) : everything
  }

  async #rowsFor(removed: readonly Archived[], added: readonly Archived[]): Promise<Change[]> {
    const rows = new Map<string, Buffer | undefined>()
    const sums = new Sums()
    const rowsOf = (record: Archived) => names.flatMap((name) => indexRowsOf(name, record))
    for (const { row } of removed.flatMap(rowsOf)) rows.set(row, undefined)
    for (const { row, value } of added.flatMap(rowsOf))
      rows.set(row, value === undefined ? keyOnly : encode(value))
    for (const { order, value } of added.flatMap((record) => indexRowsOf('text', record)))
      this.#searchDays.add(order, value as string)
    for (const record of removed) sums.count(record, -1)
    for (const record of added) sums.count(record, 1)
    const totals = [...sums.keys()]
    const stored = await this.#db.getMany(totals)
    for (const [at, row] of totals.entries())
      if (stored[at]) sums.add(row, this.#decode(row, stored[at]) as DataAmount)
    for (const [row, amount] of sums) rows.set(row, amount.items ? encode(amount) : undefined)
    return [...rows]
  }
}

const ordersOf = (changes: readonly ArchiveChange[]) =>
  changes.map(({ record }) => archiveOrder(record.workload))
const keptOf = (changes: readonly ArchiveChange[]) =>
  changes.flatMap(({ record, kept }) => (kept ? record : []))
