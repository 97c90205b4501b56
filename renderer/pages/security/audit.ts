import type { AuditQuery, AuditRecord } from '../../../contract/api/audit.ts'

/** The values of the audit log's filter fields. */
export interface AuditFilterValues {
  readonly actor: string
  readonly action: string
  readonly object: string
  readonly decision: '' | 'allowed' | 'refused'
  /** `from` and `to` are local dates (YYYY-MM-DD). */
  readonly from: string
  readonly to: string
}

/** Reads the filter values from the URL's query parameters. */
export function filterFromQuery(query: (name: string) => string): AuditFilterValues {
  const [actor = '', action = '', object = '', from = '', to = ''] = [
    'actor',
    'action',
    'object',
    'from',
    'to',
  ].map(query)
  const decision = (['allowed', 'refused'] as const).find((one) => one === query('decision')) ?? ''
  return { actor, action, object, decision, from, to }
}

const dayMs = 24 * 3600 * 1000

/** Converts filter values to an API query. Dates are in local time, and the end date is inclusive. */
export function queryOf({
  actor,
  action,
  object,
  decision,
  from,
  to,
}: AuditFilterValues): Partial<AuditQuery> {
  const begin = Date.parse(`${from}T00:00`)
  const end = Date.parse(`${to}T00:00`) + dayMs - 1
  return {
    ...(actor.trim() ? { actor: actor.trim() } : {}),
    ...(action.trim() ? { action: action.trim() } : {}),
    ...(object.trim() ? { object: object.trim() } : {}),
    ...(decision ? { decision } : {}),
    ...(Number.isFinite(begin) ? { from: new Date(begin).toISOString() } : {}),
    ...(Number.isFinite(end) ? { to: new Date(end).toISOString() } : {}),
  }
}

/** Names of nodes and experiments that are still there. */
export interface Names {
  node(id: string): { readonly name: string } | undefined
  experiment(id: string): { readonly name: string } | undefined
}

export const objectText = ({ object: { kind, id } }: AuditRecord): string =>
  id === null ? kind : `${kind}/${id}`

/** Returns the name of a record's node or experiment, or undefined if it is unknown. */
export function nameOf({ object: { kind, id } }: AuditRecord, names: Names): string | undefined {
  if (id === null) return undefined
  return (kind === 'node' ? names.node(id) : kind === 'experiment' ? names.experiment(id) : undefined)?.name
}

/** Formats an actor: `user:ana` as `ana`, and a node by its name. */
export function actorText(actor: string, names: Names): string {
  const [kind, id = ''] = actor.split(/:(.*)/, 2)
  return kind === 'user' ? id : kind === 'node' ? (names.node(id)?.name ?? actor) : actor
}
