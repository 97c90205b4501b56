import { z } from 'zod'
import { line, Sha256, Time } from '../grammar/text.ts'
import { MessageSchema } from './reason.ts'

const decisions = ['allowed', 'refused'] as const

/**
 * An audit log record: who did what to which object, from where, and whether it was allowed. Each record includes the
 * digest of the previous one.
 */
export const AuditRecord = z
  .object({
    seq: z.int().min(1),
    at: Time,
    index: z
      .int()
      .describe('Index of the Raft log entry. The IDs of events from the same entry start with it.'),
    actor: z.string().describe('user:NAME, task:ID, node:ID, anonymous or system.'),
    token: z.string().nullable().describe('ID of the token used for the request.'),
    address: z.string().nullable().describe('Client address of the request.'),
    request: z.string().nullable().describe('Request ID, as shown in the agent log and in responses.'),
    action: z.string(),
    object: z.object({ kind: z.string(), id: z.string().nullable() }),
    name: z
      .string()
      .optional()
      .describe('The name of an object that has an ID. It is not part of the digest.'),
    decision: z.enum(decisions),
    code: z.string().nullable().describe('Error code, if the request was denied.'),
    message: z.string().nullable().describe('The English rendering of `text`. It is not part of the digest.'),
    text: MessageSchema.nullable().describe('What happened, as a key and arguments.'),
    before: Sha256.nullable().describe(
      'Digest of the object before the change, or null if it did not exist.',
    ),
    after: Sha256.nullable().describe(
      'Digest of the object after the change, or null if it no longer exists.',
    ),
    count: z.int().min(1).describe('Number of similar requests that this record stands for.'),
    previous: Sha256.describe('Digest of the previous record. All zeros for the first record.'),
    sha256: Sha256.describe('Digest of all other fields except `message` and `name`.'),
  })
  .meta({ id: 'AuditRecord' })
export type AuditRecord = z.infer<typeof AuditRecord>
/** An audit record as it is stored and hashed. */
export type StoredAuditRecord = Omit<AuditRecord, 'message' | 'name'>

/** The `previous` digest of the first record. */
export const auditOrigin = '0'.repeat(64)

/** Returns the text that a record's digest is computed from: its fields in a fixed order, as JSON. */
export function auditText(record: Omit<StoredAuditRecord, 'sha256'>): string {
  const { seq, at, index, actor, token, address, request, action, object } = record
  const { decision, code, text, before, after, count, previous } = record
  return JSON.stringify([
    seq,
    at,
    index,
    actor,
    token,
    address,
    request,
    action,
    object.kind,
    object.id,
    decision,
    code,
    text?.key ?? null,
    text?.args ?? null,
    before,
    after,
    count,
    previous,
  ])
}

/** Checks a record against its predecessor, and returns the error or undefined. `sha256` must return a hex digest. */
export function chainFault(
  record: StoredAuditRecord,
  before: Pick<AuditRecord, 'seq' | 'sha256'> | undefined,
  sha256: (text: string) => string,
): string | undefined {
  if (before && record.seq !== before.seq + 1) return `record ${before.seq + 1} is missing`
  if (before && record.previous !== before.sha256)
    return `record ${record.seq} does not follow record ${before.seq}: one of them was altered`
  if (!before && record.seq === 1 && record.previous !== auditOrigin)
    return 'record 1 refers to a previous record'
  if (sha256(auditText(record)) !== record.sha256) return `record ${record.seq} was altered`
  return undefined
}

/** Filters for audit records. All are optional. */
export const AuditQuery = z.object({
  actor: line(200).optional().describe('Filter by actor, such as user:ana. A plain name means a user.'),
  action: line(100)
    .optional()
    .describe(
      'Filter by action, such as `experiment.delete`, by a prefix such as `experiment.`, or by a part such as `delete`.',
    ),
  object: line(300)
    .optional()
    .describe('Filter by object: KIND/ID, KIND/NAME, KIND, or a part of its name or ID.'),
  decision: z.enum(decisions).optional(),
  from: Time.optional(),
  to: Time.optional(),
})
export type AuditQuery = z.output<typeof AuditQuery>
