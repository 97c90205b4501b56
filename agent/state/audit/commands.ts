import type { StoredAuditRecord } from '../../../contract/index.ts'

/** An audit record for something that changed no state, such as a denied request or a shell. */
export type AuditNote = Omit<
  StoredAuditRecord,
  'seq' | 'index' | 'before' | 'after' | 'previous' | 'sha256'
> & {
  /** Digest of what was made. */
  readonly after?: string
}

export type AuditCommand =
  | { type: 'audit.note'; notes: readonly AuditNote[] }
  /** Starts a new day of event retention, so that the oldest day expires. */
  | { type: 'events.day' }
