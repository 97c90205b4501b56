// After a handover, the owner of a resource is neither the first part of its ID nor the author of its content.
import { resourceName } from '../../../contract/kinds/define.ts'
import type { KindName } from '../../../contract/kinds/index.ts'
import { ProblemError } from '../../../contract/index.ts'
import { listed } from '../../../contract/messages/format.ts'
import { resourceOf, resourceRefs } from '../core/references.ts'
import type { Ownership, ResourceRow, State } from '../state.ts'

/** Returns the ID that `OWNER/NAME` stands for. An alias does not keep `user` from reusing a name that they gave away. */
export function resolveId(
  state: Pick<State, 'resources'>,
  kind: KindName,
  id: string,
  user?: string,
): string {
  if (resourceOf(state, kind, id)) return id
  const [prefix] = id.split('/')
  const rows = resourceRefs.find(state.resources, `alias:${kind}:${id}`)
  return (rows.find(({ owner }) => owner === prefix) ?? (user === prefix ? undefined : rows[0]))?.id ?? id
}

/** Whether an ID was handed over to another user. It stays reserved after a deletion, because scripts still name it. */
export const isReserved = ({ formerNames }: State, kind: KindName, id: string, user: string): boolean =>
  (formerNames.get(`${kind}:${id}`)?.owner ?? user) !== user

export const reservedId = (kind: KindName, id: string) =>
  new ProblemError('forbidden', `The ${kind} ${id} was handed over, so its name cannot be reused.`, {
    hint: 'Choose another name.',
  })

/** Whether a user owns a resource, and knows it by its bare name. */
export const isNamedBy = ({ id, owner, aliases = [] }: ResourceRow, user: string): boolean =>
  owner === user && [id, ...aliases].includes(`${user}/${resourceName(id)}`)

/** Returns the owners who may have written a resource. Trust in the resource needs trust in all of them. */
export const ownershipsOf = (row: ResourceRow): Ownership[] => [...(row.handed_over_from ?? []), row]

export const isOwnedByAdmins = ({ users }: Pick<State, 'users'>, row: ResourceRow): boolean =>
  ownershipsOf(row).every(({ owner }) => users.get(owner)?.role === 'admin')

/** Returns who else can use a resource, as `everyone`, `team:NAME` and `user:NAME`. */
export function audienceOf({ owner, team, sharing: { visibility, shares } }: ResourceRow): string[] {
  const all = [visibility === 'team' ? `team:${team}` : visibility, ...shares.map((one) => one.with)]
  return [...new Set(all)].filter((one) => one !== 'private' && one !== `user:${owner}`)
}

/** Whether a resource came from another user, and its owner has not saved it since. */
export const isUnreviewed = (row: ResourceRow): boolean =>
  ownershipsOf(row).some(({ owner }) => owner !== row.owner)

/** A former owner may have shared a resource with a likely name, to get what the receiver stores under that name. */
export const hasUnreviewedShares = (row: ResourceRow): boolean =>
  isUnreviewed(row) && audienceOf(row).length > 0

/** Throws ProblemError `conflict` if `user` writes to such a resource by a name that may have meant a new, private one. */
export function checkSharesKnown(row: ResourceRow, ref: string, user: string): void {
  if (row.owner !== user || ref === row.id || !hasUnreviewedShares(row)) return
  throw new ProblemError(
    'conflict',
    `The ${row.kind} ${row.id} was handed over to you, and is shared with ${listed(audienceOf(row), 5)}.`,
    { hint: `Review its shares, and save it once as ${row.id}. For a new ${row.kind}, choose another name.` },
  )
}

/** Throws ProblemError `invalid_spec` if an alias would pass off a former owner's code as the new owner's. */
export function checkNotByAlias({ kind, id, owner, handed_over_from }: ResourceRow, ref: string): void {
  if (!handed_over_from || ref.replace(/@\d+$/, '') === id) return
  throw new ProblemError(
    'invalid_spec',
    `The ${kind} ${id} was handed over, and ${owner} has not saved it since.`,
    {
      hint: `Review it, and save it with \`submarine ${kind} set\`. To run it as another user's ${kind}, write ${id}.`,
    },
  )
}
