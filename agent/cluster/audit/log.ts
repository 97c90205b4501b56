import type { StoredAuditRecord } from '../../../contract/index.ts'
import type { StateDb } from '../../store/metadata/state-db.ts'
import type { AuditRead } from '../../store/metadata/audit-read.ts'

type Db = Pick<StateDb, 'auditBefore' | 'auditAfter'>

/** Yields matching audit records, newest first: the unwritten ones, and then the older ones from LevelDB. */
export async function* auditBefore(
  db: Db,
  unwritten: readonly StoredAuditRecord[],
  read: AuditRead,
): AsyncGenerator<StoredAuditRecord> {
  const before = read.before ?? Number.MAX_SAFE_INTEGER
  for (const record of unwritten.toReversed()) if (record.seq < before) yield record
  const written = unwritten[0]?.seq ?? lastSeq
  yield* db.auditBefore(Math.min(before, written), read)
}

/** Yields the audit records after `seq`, up to `newest`, regardless of concurrent writes. */
export async function* auditAfter(
  db: Db,
  unwritten: readonly StoredAuditRecord[],
  seq: number,
  newest: number,
): AsyncGenerator<StoredAuditRecord> {
  const written = (unwritten[0]?.seq ?? newest + 1) - 1
  yield* db.auditAfter(seq, written)
  for (const record of unwritten) if (record.seq > seq) yield record
}

/** The largest sequence number that fits in a key. */
const lastSeq = 99_999_999_999_999
