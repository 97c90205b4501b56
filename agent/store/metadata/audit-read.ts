import type { AuditQuery, StoredAuditRecord } from '../../../contract/index.ts'

/** An audit query with paging. */
export interface AuditRead extends AuditQuery {
  /** Only records before this one. */
  readonly before?: number
  readonly limit: number
}

export interface AuditPage {
  readonly items: StoredAuditRecord[]
  /** The `before` value for the next page, or null on the last page. */
  readonly next: number | null
}

/** The maximum number of records that one page scans, however few of them match. */
export const mostScanned = 20_000

/** Returns a page of the matching records in `source`, which is sorted newest first. */
export async function pageFrom(
  source: AsyncIterable<StoredAuditRecord> | Iterable<StoredAuditRecord>,
  read: AuditRead,
): Promise<AuditPage> {
  const items: StoredAuditRecord[] = []
  let scanned = 0
  let last: number | undefined
  for await (const record of source) {
    if (last !== undefined && (items.length === read.limit || scanned >= mostScanned))
      return { items, next: last }
    scanned++
    last = record.seq
    if (matches(record, read)) items.push(record)
  }
  return { items, next: null }
}

export function matches(
  record: StoredAuditRecord,
  { actor, action, object, decision, from, to }: AuditQuery,
): boolean {
  if (actor !== undefined && record.actor !== actorOf(actor)) return false
  if (
    action !== undefined &&
    (action.endsWith('.') ? !record.action.startsWith(action) : record.action !== action)
  )
    return false
  if (object !== undefined && object !== record.object.kind && object !== nameOf(record)) return false
  if (decision !== undefined && record.decision !== decision) return false
  const at = Date.parse(record.at)
  return (from === undefined || Date.parse(from) <= at) && (to === undefined || at <= Date.parse(to))
}

/** Adds the `user:` prefix to a plain name. */
export const actorOf = (actor: string): string =>
  actor.includes(':') || actor === 'anonymous' || actor === 'system' ? actor : `user:${actor}`

export const nameOf = ({ object: { kind, id } }: Pick<StoredAuditRecord, 'object'>): string =>
  `${kind}/${id ?? ''}`
