import type { Level } from 'level'
import { decode, encode, keyOnly } from './record-checksum.ts'
import { daysIn, type Period } from '../../state/quotas/gpu-allocations.ts'
import type { EventRow, GpuAllocation } from '../../state/state.ts'

/** An event and the workload that it belongs to, if any. */
export interface StoredEvent {
  readonly event: EventRow
  readonly workload?: string | undefined
}

export interface EventRead {
  readonly subject?: string
  readonly after?: string
  readonly limit: number
  readonly newest: boolean
}

const records = 'e!'
const found = (subject: string) => `x!${subject}!`
const allocatedOn = (day: string) => `g!${day}!`

/** Returns the ID prefix of the events of a log entry. */
export const eventsFrom = (index: number): string => String(index).padStart(14, '0')

/** Stores events in the state database, indexed by subject. Their GPU allocations are also stored by day. */
export class EventTable {
  readonly #db: Level<string, Buffer>

  constructor(db: Level<string, Buffer>) {
    this.#db = db
  }

  *rowsOf(stored: StoredEvent): Generator<[key: string, value: Buffer]> {
    const { id } = stored.event
    yield [records + id, encode(stored)]
    for (const prefix of indexesOf(stored)) yield [prefix + id, keyOnly]
    for (const key of allocationKeys(stored)) yield [key, encode(stored.event.allocation)]
  }

  /** Yields each allocation on the UTC days of a period once, from the events before the ID `before`. */
  async *allocations(period: Period, before: string): AsyncGenerator<GpuAllocation> {
    for (const [at, day] of daysIn(period).entries()) {
      const earliest = at ? Date.parse(day) : -Infinity
      const range = { gt: allocatedOn(day), lt: allocatedOn(day) + before, highWaterMarkBytes: 64 << 10 }
      for await (const [key, value] of this.#db.iterator(range)) {
        const allocation = decode(key, value) as GpuAllocation
        if (allocation.start >= earliest) yield allocation
      }
    }
  }

  /**
   * Returns events after the cursor, in either order and optionally for one subject. Events before `oldest` are
   * skipped.
   */
  async find({ subject, after, limit, newest }: EventRead, oldest: string): Promise<EventRow[]> {
    const prefix = subject ? found(subject) : records
    const from = !newest && after && after > oldest ? after : oldest
    const to = newest && after ? after : '\uffff'
    if (from >= to) return []
    const keys = await this.#db.keys({ gt: prefix + from, lt: prefix + to, limit, reverse: newest }).all()
    const values = await this.#db.getMany(keys.map((key) => records + key.slice(prefix.length)))
    return values.flatMap((value, at) =>
      value ? [(decode(keys[at] ?? '', value) as StoredEvent).event] : [],
    )
  }

  /** Yields the events from `from` up to but excluding `to`. */
  async *between(from: string, to: string): AsyncGenerator<StoredEvent> {
    for await (const [key, value] of this.#db.iterator({ gt: records + from, lt: records + to }))
      yield decode(key, value) as StoredEvent
  }

  /**
   * Deletes up to `most` events before `oldest`, and returns the last deleted ID, or undefined if there was none.
   * `after` skips a range that is already deleted.
   */
  async forget(oldest: string, most: number, after = ''): Promise<string | undefined> {
    const rows = await this.#db.iterator({ gt: records + after, lt: records + oldest, limit: most }).all()
    if (!rows.length) return undefined
    const keys = rows.flatMap(([key, value]) => {
      const stored = decode(key, value) as StoredEvent
      return [key, ...allocationKeys(stored), ...indexesOf(stored).map((prefix) => prefix + stored.event.id)]
    })
    await this.#db.batch(keys.map((key) => ({ type: 'del', key })))
    return rows.at(-1)?.[0].slice(records.length)
  }
}

const allocationKeys = ({ event: { id, allocation } }: StoredEvent): string[] =>
  allocation ? daysIn(allocation).map((day) => allocatedOn(day) + id) : []

const indexesOf = ({ event, workload }: StoredEvent): string[] =>
  [...new Set([event.subject.id, workload])].flatMap((subject) => (subject ? [found(subject)] : []))
