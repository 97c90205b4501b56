import type { StoredAuditRecord } from '../../../contract/index.ts'
import { actorOf, type AuditRead, nameOf } from './audit-read.ts'

/** Keys of the audit log in the state database: records by number, and their numbers by actor and by object. */
const numbered = (seq: number) => String(seq).padStart(14, '0')
/** Escapes the separator in a name, so that its index keys cannot collide with another name's. */
export const safe = (name: string) => name.replaceAll('%', '%25').replaceAll('!', '%21')
const byActor = (actor: string) => `b!${safe(actor)}!`
const byObject = (object: string) => `b!${safe(object)}!`

export const auditKey = (seq: number): string => `a!${numbered(seq)}`

/** Returns the index keys of a record. */
export function auditIndexKeys(record: StoredAuditRecord): string[] {
  return [byActor(record.actor) + numbered(record.seq), byObject(nameOf(record)) + numbered(record.seq)]
}

/** Returns the most selective index for a query, or undefined if it needs a full scan. */
export function auditIndexOf({ actor, object }: AuditRead): string | undefined {
  // Only a scan finds a name, or an ID without its kind.
  if (object && /^(user|team)\/|^\w+\/(node-\d+|[a-z]{3}-\w{8}-\w+|[0-9a-f]{32})$/.test(object))
    return byObject(object)
  return actor === undefined ? undefined : byActor(actorOf(actor))
}

/** Returns the sequence number in an index key. */
export const seqOf = (key: string): number => Number(key.slice(-14))
export { numbered }
