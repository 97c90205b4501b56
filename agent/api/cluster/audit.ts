import { z } from 'zod'
import {
  type Actor,
  actorName,
  type AuditQuery,
  type AuditRecord,
  type ProblemCode,
  type StoredAuditRecord,
} from '../../../contract/index.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import { currentOrigin } from '../../cluster-interface/origin.ts'
import type { AuditNote } from '../../state/audit/commands.ts'
import { authorize } from '../access/authorize.ts'
import { type ServiceDeps, awaitConsistency } from '../context.ts'
import { type Page, type PageQuery, readToken, writeToken } from '../paging.ts'
import { noteOf, type DeniedRequest, Denials } from '../access/denials.ts'
import { matches, objectName } from '../../store/metadata/audit-read.ts'

export type AuditService = ReturnType<typeof createAudit>

const Position = z.strictObject({ version: z.int().min(0), before: z.int().min(0) })

/** The errors that are audited as denials, because they concern the caller and not the request's content. */
const auditedCodes: ReadonlySet<ProblemCode> = new Set<ProblemCode>([
  'forbidden',
  'unauthenticated',
  'bad_credentials',
  'rate_limited',
  'foreign_origin',
  'foreign_host',
])

export function createAudit({ cluster, anonymousDenials, recordAudit, now = Date.now }: ServiceDeps) {
  const self: Actor = { kind: 'node', node: cluster.self.node }
  const refusals = new Denials((notes) => cluster.propose({ type: 'audit.note', notes }, self), now)
  const at = () => new Date(now()).toISOString()
  /** Records an action that does not change the state, such as reading a file. Resolves when the record is durable. */
  const note = async (
    actor: Actor,
    { action, object, text }: Pick<AuditNote, 'action' | 'object' | 'text'>,
  ) => {
    const { address = null, request = null } = currentOrigin() ?? {}
    const token = actor.kind === 'user' ? (actor.token ?? null) : null
    const who = { at: at(), actor: actorName(actor), token, address, request }
    const note = { ...who, action, object, decision: 'allowed' as const, code: null, text, count: 1 }
    await (recordAudit?.(note) ?? cluster.propose({ type: 'audit.note', notes: [note] }, self))
  }
  const names = ({ kind, id }: AuditRecord['object']) =>
    (kind === 'node' ? cluster.state().nodes : cluster.state().workloads).get(id ?? '')?.name
  function view(record: StoredAuditRecord): AuditRecord {
    const name = objectName(record, names)
    return { ...record, ...(name && { name }), message: record.text && render(record.text) }
  }
  async function* exported(after: number, query: AuditQuery): AsyncGenerator<AuditRecord> {
    for await (const record of cluster.auditAfter(after))
      if (matches(record, { ...query, names })) yield view(record)
  }
  return {
    async list(
      actor: Actor,
      { page_size, page_token, ...query }: AuditQuery & PageQuery,
    ): Promise<Page<AuditRecord>> {
      authorize(actor, 'audit:read')
      await awaitConsistency(cluster, 'strong')
      const position = readToken(Position, page_token)
      const version = position?.version ?? cluster.status().applied
      const from = position ? { before: position.before } : {}
      const { items, next } = await cluster.audit({ ...query, ...from, limit: page_size, names })
      const next_page_token = next === null ? null : writeToken({ version, before: next })
      return { items: items.map(view), next_page_token, resource_version: version }
    },
    /** Returns the records after a sequence number, oldest first. */
    async export(
      actor: Actor,
      { after, ...query }: AuditQuery & { after: number },
    ): Promise<AsyncIterable<AuditRecord>> {
      authorize(actor, 'audit:read')
      await awaitConsistency(cluster, 'strong')
      const object = { kind: 'audit', id: null }
      await note(actor, {
        action: 'audit.export',
        object,
        text: message('audit.exported', { from: after + 1 }),
      })
      return exported(after, query)
    },
    note,
    /** Records a denied request. */
    refused(call: DeniedRequest): void {
      if (!auditedCodes.has(call.problem.code)) return
      const { account } = call
      const known = account !== undefined && cluster.state().users.has(account)
      const note = noteOf({ ...call, account: known ? account : undefined }, at())
      if (call.actor.kind === 'anonymous' && !known) anonymousDenials?.(note)
      else refusals.add(note)
    },
    close: () => refusals.close(),
  }
}
