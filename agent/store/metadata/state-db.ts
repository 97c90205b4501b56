import { Level } from 'level'
import { readdir } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import type { StoredAuditRecord } from '../../../contract/index.ts'
import { findLevelDamage } from '../../../raft/index.ts'
import { whenAbsent } from '../disk.ts'
import { Tables } from './snapshot.ts'
import type { AuditRead } from './audit-read.ts'
import type { State } from '../../state/state.ts'
import { type ArchiveChange, ArchiveTable } from './archive-table.ts'
import { auditIndexKeys, auditIndexOf, auditKey, numbered, seqOf } from './audit-table.ts'
import { indexesVersion } from './archive-indexes.ts'
import { IndexTable } from './index-table.ts'
import {
  type Change,
  decode,
  decodeBytes,
  encode,
  encodeBytes,
  keyOnly,
  operationOf,
  StateDamaged,
} from './record-checksum.ts'
import { EventTable, type StoredEvent } from './event-table.ts'

export { StateDamaged, type StoredEvent }

/** Everything one flush writes, atomically. */
export interface Flush {
  readonly applied: number
  readonly staged: Staged
  readonly events: readonly StoredEvent[]
  readonly audit?: readonly StoredAuditRecord[]
  /** Experiments that enter or leave the archive. */
  readonly archived?: Iterable<ArchiveChange>
  readonly sessions: readonly { readonly key: string; readonly value: Uint8Array | undefined }[]
  /** Whether this and all earlier writes must survive a power failure. */
  readonly sync: boolean
}

/** The encoded changed rows, and the digest of all rows after the change. */
export interface Staged {
  readonly rows: ReadonlyMap<string, Buffer | undefined>
  readonly digest: number
}

interface Mark {
  readonly applied: number
  readonly digest: number
  /** The version of the archive's indexes, if they are complete. A release that does not update them drops this. */
  readonly indexes?: number | undefined
}

const appliedKey = 'm!applied'
/** Sums stay exact, however many rows there are. */
const modulus = 2 ** 48
/**
 * LevelDB maps each open table into memory, and a snapshot reads all history: with its usual 990 tables of 2 MiB the
 * process would grow with the years. This is the least it allows, 64 tables of 1 MiB.
 */
const fewTablesOpen = { maxOpenFiles: 74, maxFileSize: 1 << 20 }
const largeReads = { highWaterMarkBytes: 128 << 10 }
const after = (prefix: string) => ({ gt: prefix, lt: prefix + '\uffff' })

/**
 * Stores the replicated state in LevelDB. Most writes are not synced, because the Raft log is replayed from the stored
 * applied index after a power failure. Every row has a CRC, because LevelDB does not check its own on reads.
 */
export class StateDb {
  readonly #db: Level<string, Buffer>
  /**
   * The CRC of each row and session, and their sums. The sum of the rows is equal on replicas that applied the same
   * entries. Each batch stores the total, so a batch that LevelDB silently lost is detected at the next start.
   */
  readonly #sums = new Map<string, number>()
  #digest = 0
  #sessionSum = 0
  #staged = new Map<string, Buffer | undefined>()
  readonly archive: ArchiveTable
  readonly indexes: IndexTable
  readonly events: EventTable

  private constructor(db: Level<string, Buffer>) {
    this.#db = db
    this.archive = new ArchiveTable(db)
    this.indexes = new IndexTable(db, this.archive)
    this.events = new EventTable(db)
  }

  /** Opens the database, or creates an empty one. Raft then restores its snapshot and replays its log. */
  static async open(dir: string): Promise<StateDb> {
    const damage = (await hasData(dir)) ? await findLevelDamage(dir, { tables: false }) : undefined
    if (damage) throw new StateDamaged(damage)
    const db = new Level<string, Buffer>(dir, { valueEncoding: 'buffer', ...fewTablesOpen })
    try {
      await db.open()
    } catch (cause) {
      throw new StateDamaged(`cannot open the state database ${dir}: ${messageOf(cause)}`, { cause })
    }
    return new StateDb(db)
  }

  /** Throws StateDamaged when a row was altered or a batch is missing. */
  async load(): Promise<{ applied: number; state: State }> {
    const tables = new Tables()
    await using rows = this.#db.iterator({ ...after('r!'), ...largeReads })
    for (let batch; (batch = await rows.nextv(1000)).length;) {
      for (const [key, value] of batch) {
        const end = key.indexOf('!', 2)
        tables.add(key.slice(2, end), key.slice(end + 1), decode(key, value) as object)
        this.#countRow(key, value)
      }
    }
    for await (const [key, value] of this.#db.iterator(after('s!'))) this.#countSession(key, value)
    const mark = await this.#db.get(appliedKey)
    const { applied, digest, indexes }: Mark = mark
      ? (decode(appliedKey, mark) as Mark)
      : { applied: 0, digest: 0 }
    if (digest % modulus !== (this.#digest + this.#sessionSum) % modulus)
      throw new StateDamaged('rows are missing from the state database')
    const isIndexed = indexes === indexesVersion && !(await this.indexes.wasInterrupted())
    if (isIndexed || !(await this.#db.keys({ limit: 1 }).all()).length) this.indexes.trust()
    return { applied, state: tables.state() }
  }

  async sessions(): Promise<{ key: string; value: Uint8Array }[]> {
    const rows: { key: string; value: Uint8Array }[] = []
    for await (const [key, value] of this.#db.iterator(after('s!')))
      rows.push({ key: key.slice(2), value: decodeBytes(key, value) })
    return rows
  }

  get digest(): number {
    return this.#digest
  }

  /** Stages a changed row (`table!key`) for the next batch. `undefined` deletes it. */
  stage(rowKey: string, row: object | undefined): void {
    const key = `r!${rowKey}`
    const value = row && encode(row)
    this.#staged.set(key, value)
    this.#countRow(key, value)
  }

  /** Returns the changes staged since the last call. */
  takeStaged(): Staged {
    const rows = this.#staged
    this.#staged = new Map()
    return { rows, digest: this.#digest }
  }

  async write({ applied, staged, events, audit = [], archived = [], sessions, sync }: Flush): Promise<void> {
    const changes: Change[] = [...staged.rows]
    for (const stored of events) changes.push(...this.events.rowsOf(stored))
    for (const record of audit) {
      changes.push([auditKey(record.seq), encode(record)])
      for (const key of auditIndexKeys(record)) changes.push([key, keyOnly])
    }
    const moved = [...archived]
    for (const change of moved) changes.push(...this.archive.rowsOf(change))
    for (const session of sessions) {
      const key = `s!${session.key}`
      const value = session.value && encodeBytes(session.value)
      changes.push([key, value])
      this.#countSession(key, value)
    }
    const digest = (staged.digest + this.#sessionSum) % modulus
    await this.indexes.update(moved, (rows) => {
      const indexes = this.indexes.isComplete ? indexesVersion : undefined
      changes.push([appliedKey, encode({ applied, digest, indexes } satisfies Mark)])
      // A chained batch would hold a native copy of all rows, which only a full garbage collection frees.
      return this.#db.batch([...changes, ...rows].map(operationOf), { sync })
    })
  }

  /** Yields the audit records before a sequence number, newest first, narrowed by an index where possible. */
  async *auditBefore(before: number, read: AuditRead): AsyncGenerator<StoredAuditRecord> {
    const index = auditIndexOf(read)
    if (index === undefined) {
      const range = { gt: 'a!', lt: auditKey(before), reverse: true }
      for await (const [key, value] of this.#db.iterator(range)) yield decode(key, value) as StoredAuditRecord
      return
    }
    const range = { gt: index, lt: index + numbered(before), reverse: true }
    for await (const key of this.#db.keys(range)) {
      const name = auditKey(seqOf(key))
      const value = await this.#db.get(name)
      if (value) yield decode(name, value) as StoredAuditRecord
    }
  }

  /** Yields the audit records after `after`, up to and including `upTo`. */
  async *auditAfter(after: number, upTo: number): AsyncGenerator<StoredAuditRecord> {
    const range = { gt: auditKey(after), lte: auditKey(upTo) }
    for await (const [key, value] of this.#db.iterator(range)) yield decode(key, value) as StoredAuditRecord
  }

  async clear(): Promise<void> {
    this.#sums.clear()
    this.#staged = new Map()
    this.#digest = 0
    this.#sessionSum = 0
    await this.indexes.stop()
    // Clearing is not atomic. After a crash, a database that has lost only its history must not pass as intact.
    await this.#db.del(appliedKey, { sync: true })
    await this.#db.clear()
    this.indexes.trust()
  }

  #countRow(key: string, value: Buffer | undefined): void {
    this.#digest = (this.#digest + this.#changeOf(key, value)) % modulus
  }

  #countSession(key: string, value: Buffer | undefined): void {
    this.#sessionSum = (this.#sessionSum + this.#changeOf(key, value)) % modulus
  }

  /** Updates a key's CRC and returns the change of the sum. Adding the modulus keeps it positive. */
  #changeOf(key: string, value: Buffer | undefined): number {
    const before = this.#sums.get(key) ?? 0
    const sum = value ? sumOf(key, value) : 0
    if (value) this.#sums.set(key, sum)
    else this.#sums.delete(key)
    return sum - before + modulus
  }

  async close(): Promise<void> {
    await this.indexes.stop()
    await this.#db.close()
  }
}

/** Returns false if the creation of the database was interrupted before it had tables or a log. */
async function hasData(dir: string): Promise<boolean> {
  const names = (await readdir(dir).catch(whenAbsent)) ?? []
  return names.some((name) => name === 'CURRENT' || name.endsWith('.log') || name.endsWith('.ldb'))
}

const sumOf = (key: string, value: Buffer) => crc32(value, crc32(key))

/** Computes the same digest of rows as `StateDb`. */
export async function digestOf(
  rows: AsyncIterable<{ readonly table: string; readonly key: string; readonly row: object }>,
): Promise<number> {
  let digest = 0
  for await (const { table, key, row } of rows) {
    const name = `r!${table}!${key}`
    digest = (digest + sumOf(name, encode(row))) % modulus
  }
  return digest
}

const messageOf = (cause: unknown) => {
  const inner = cause instanceof Error && cause.cause instanceof Error ? cause.cause : cause
  return inner instanceof Error ? inner.message : String(inner)
}
