import { z } from 'zod'
import { AuditQuery, AuditRecord } from '../audit.ts'
import { page, pageOf, type Route } from '../route.ts'

export const auditRoutes = {
  'audit.list': { method: 'GET', path: '/audit', summary: 'List audit records, newest first. A page may be short or empty; continue with its token', access: 'audit:read', query: z.object({ ...AuditQuery.shape, ...page }), status: 200, reply: pageOf(AuditRecord), problems: [] },
  'audit.export': { method: 'GET', path: '/audit.jsonl', summary: 'Export the audit log as JSON lines, oldest first; check an unfiltered one with `submarine admin audit verify`', access: 'audit:read', query: z.object({ ...AuditQuery.shape, after: z.coerce.number().int().min(0).default(0).describe('Return only records after this sequence number.') }), status: 200, stream: 'bytes', problems: [] },
} as const satisfies Record<string, Route> // prettier-ignore
