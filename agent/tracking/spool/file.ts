import { join } from 'node:path'
import { Level } from 'level'
import { syncFolder } from '../../store/disk.ts'

/** A numbered text in a spool. */
export type SpoolRecord = readonly [sequence: number, text: string]

/** Stores the records of a spool. Only one call may be in progress. */
export interface SpoolFile {
  /** Returns the highest number that a record has ever had, or 0. */
  last(): Promise<number>
  /** Resolves when the records survive a power failure. Their numbers must rise. */
  add(records: readonly SpoolRecord[]): Promise<void>
  /** Returns the records that follow a number, until they have `size` characters. */
  after(sequence: number, size: number): Promise<SpoolRecord[]>
  remove(sequences: readonly number[]): Promise<void>
}

const keyOf = (sequence: number) => String(sequence).padStart(16, '0')
/** It sorts after all numbers. */
const lastKey = 'last'

/** Stores a spool in `tracking/spool` of a data directory. Unlike SQLite, LevelDB syncs without blocking its thread. */
export class LevelSpoolFile implements SpoolFile {
  readonly #parent: string
  readonly #db: Level

  constructor(data: string) {
    this.#parent = join(data, 'tracking')
    this.#db = new Level(join(this.#parent, 'spool'), { cacheSize: 0, writeBufferSize: 1 << 20 })
  }

  async last(): Promise<number> {
    await syncFolder(this.#parent)
    return Number((await this.#use((db) => db.get(lastKey))) ?? 0)
  }

  add(records: readonly SpoolRecord[]): Promise<void> {
    const rows = records.map(([sequence, value]) => ({ type: 'put' as const, key: keyOf(sequence), value }))
    rows.push({ type: 'put', key: lastKey, value: String(records.at(-1)?.[0]) })
    return this.#use((db) => db.batch(rows, { sync: true }))
  }

  after(sequence: number, size: number): Promise<SpoolRecord[]> {
    return this.#use(async (db) => {
      const records: SpoolRecord[] = []
      let left = size
      for await (const [key, text] of db.iterator({ gt: keyOf(sequence), lt: lastKey })) {
        if ((left -= text.length) < 0 && records.length) break
        records.push([Number(key), text])
      }
      return records
    })
  }

  remove(sequences: readonly number[]): Promise<void> {
    return this.#use((db) => db.batch(sequences.map((sequence) => ({ type: 'del', key: keyOf(sequence) }))))
  }

  close(): Promise<void> {
    return this.#db.close()
  }

  /** After a disk error, LevelDB refuses all writes until it is opened again. */
  async #use<T>(work: (db: Level) => Promise<T>, mayRepair = true): Promise<T> {
    try {
      await this.#db.open()
      return await work(this.#db)
    } catch (error) {
      await this.#db.close()
      const { code, cause } = error as { code?: string; cause?: { code?: string } }
      if (!mayRepair || (cause?.code ?? code) !== 'LEVEL_CORRUPTION') throw error
      await (Level as unknown as { repair(location: string): Promise<void> }).repair(this.#db.location)
      return this.#use(work, false)
    }
  }
}
