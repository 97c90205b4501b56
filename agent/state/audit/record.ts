import { hash } from 'node:crypto'
import { actorName, auditOrigin, type StoredAuditRecord, auditText } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Entry, Outcome } from '../commands.ts'
import type { State } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { actionOf, objectOf, rowOf } from './object.ts'

type Result = ReturnType<Transaction['end']> & { readonly outcome: Outcome }
export type Audited = Result & { readonly audit: readonly StoredAuditRecord[] }
type Content = Omit<StoredAuditRecord, 'seq' | 'previous' | 'sha256'>

/** The key of the only row of `auditHead`, which holds the sequence number and digest of the newest record. */
export const theHead = 'self'

/**
 * Adds the audit records of an entry to its result, and stores the head of their hash chain in the state. A replica on
 * which a record was changed, removed or added then differs from the others.
 */
export function audited(before: State, index: number, entry: Entry, result: Result): Audited {
  const contents = contentsOf(before, index, entry, result)
  if (!contents.length) return { ...result, audit: [] }
  const head = before.auditHead.get(theHead)
  let { seq, sha256 } = head ?? { seq: 0, sha256: auditOrigin }
  const audit = contents.map((content) => {
    const record = { ...content, seq: ++seq, previous: sha256 }
    sha256 = hash('sha256', auditText(record))
    return { ...record, sha256 }
  })
  const row = { seq, sha256, resource_version: index }
  return {
    ...result,
    state: { ...result.state, auditHead: before.auditHead.set(theHead, row) },
    changed: new Map([...result.changed, ['auditHead', new Set([theHead])]]),
    audit,
  }
}

function contentsOf(before: State, index: number, entry: Entry, result: Result): Content[] {
  const { command } = entry
  // Only audited commands have an origin.
  const own = entry.origin ? [contentOf(before, index, entry, result)] : []
  // One command can purge the work of many users.
  if (command.type === 'trash.purge' && result.events.length)
    return own.flatMap((one) =>
      result.events.map(({ subject: { kind, id }, text }) => ({ ...one, object: { kind, id }, text })),
    )
  if (command.type !== 'audit.note') return own
  return [
    ...own,
    ...command.notes.map((note) => ({ ...note, index, before: null, after: note.after ?? null })),
  ]
}

function contentOf(before: State, index: number, entry: Entry, { state, outcome, events }: Result): Content {
  const { actor, command, at, origin } = entry
  const action = actionOf(before, command)
  const object = objectOf(action, command)
  const event = events.find(({ subject }) => subject.id === object.id) ?? events[0]
  const refused = 'problem' in outcome ? outcome.problem : undefined
  return {
    at,
    index,
    actor: actorName(actor),
    token: actor.kind === 'user' ? (actor.token ?? null) : null,
    address: origin?.address ?? null,
    request: origin?.request ?? null,
    action,
    object,
    decision: refused ? 'refused' : 'allowed',
    code: refused?.code ?? null,
    text: refused ? message('audit.refused', { code: refused.code }) : (event?.text ?? null),
    before: digestOf(rowOf(before, object, command)),
    after: digestOf(rowOf(state, object, command)),
    count: 1,
  }
}

/** Digests are not cached, because that would cost more in garbage collection than it saves. */
const digestOf = (row: object | undefined): string | null =>
  row ? hash('sha256', JSON.stringify(row)) : null
