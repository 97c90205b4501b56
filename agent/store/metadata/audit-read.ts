import { type AuditQuery, type StoredAuditRecord, workloadKinds } from '../../../contract/index.ts'

type ObjectNames = (object: StoredAuditRecord['object']) => string | undefined

/** An audit query with paging. */
export interface AuditRead extends AuditQuery {
  /** Only records before this one. */
  readonly before?: number
  readonly limit: number
  /** Names the objects that still exist. */
  readonly names?: ObjectNames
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
  { actor, action, object, decision, from, to, names }: Omit<AuditRead, 'limit'>,
): boolean {
  if (actor !== undefined && record.actor !== actorOf(actor)) return false
  if (action !== undefined && !matchesAction(record.action, action)) return false
  if (object !== undefined && !matchesObject(record, object, names)) return false
  if (decision !== undefined && record.decision !== decision) return false
  const at = Date.parse(record.at)
  return (from === undefined || Date.parse(from) <= at) && (to === undefined || at <= Date.parse(to))
}

function matchesAction(action: string, wanted: string): boolean {
  if (wanted.endsWith('.')) return action.startsWith(wanted)
  return wanted.includes('.') ? action === wanted : action.includes(wanted.toLowerCase())
}

function matchesObject(record: StoredAuditRecord, wanted: string, names?: ObjectNames): boolean {
  const { kind, id } = record.object
  if (wanted === kind || wanted === nameOf(record)) return true
  const name = objectName(record, names)
  if (wanted.includes('/')) return wanted === id || (!!name && wanted === `${kind}/${name}`)
  return [id, name].some((text) => text?.toLowerCase().includes(wanted.toLowerCase()))
}

/** The kinds whose objects have a name besides their ID. */
const namedKinds: ReadonlySet<string> = new Set([...workloadKinds, 'node', 'run'])

/** Returns the current name of an object, or else the one in its record. */
export function objectName({ object, text }: StoredAuditRecord, names?: ObjectNames): string | undefined {
  if (!namedKinds.has(object.kind)) return undefined
  const name = text?.args?.['name']
  return names?.(object) ?? (typeof name === 'string' && name !== object.id ? name : undefined)
}

/** Adds the `user:` prefix to a plain name. */
export const actorOf = (actor: string): string =>
  actor.includes(':') || actor === 'anonymous' || actor === 'system' ? actor : `user:${actor}`

export const nameOf = ({ object: { kind, id } }: Pick<StoredAuditRecord, 'object'>): string =>
  `${kind}/${id ?? ''}`
