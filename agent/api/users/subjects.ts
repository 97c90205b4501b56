import { type Actor, ProblemError } from '../../../contract/index.ts'
import { fieldError, invalid } from '../../../contract/messages/validation.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { whose } from '../../state/rules/fair-share.ts'
import type { State } from '../../state/state.ts'

/**
 * Refuses a `user:NAME` or `team:NAME` that is nobody: a name that was mistyped would be kept, and change nothing.
 * `pointer` says where it stands. Throws ProblemError `invalid_request`.
 */
export function demandKnown(
  { users, teams }: Pick<State, 'users' | 'teams'>,
  subject: string,
  pointer: string,
): void {
  const [kind = '', name = '*'] = subject.split(/:(.*)/, 2)
  if (name === '*' || (kind === 'team' ? teams : users).has(name)) return
  const hint =
    kind === 'team'
      ? 'Run `submarine team list` to see all teams.'
      : 'Run `submarine user list` to see all users. Users of an identity provider appear after their first login.'
  const errors = [fieldError(pointer, invalid('notFound', { kind, name }))]
  throw new ProblemError('invalid_request', undefined, { hint, errors })
}

/** Deletes a user or a team, and its quota. Throws `conflict` while nodes are reserved for it alone: they would serve nobody. */
export async function deleteSubject(
  cluster: Cluster,
  actor: Actor,
  kind: 'user' | 'team',
  name: string,
  now: number,
): Promise<void> {
  const subject = `${kind}:${name}`
  await cluster.barrier()
  const reserved = cluster
    .state()
    .reservations.find(
      ({ holders, ends_at }) => Date.parse(ends_at) > now && holders.every((one) => one === subject),
    )
  if (reserved)
    throw new ProblemError('conflict', `Reservation ${reserved.name} is only for ${whose(subject)}.`, {
      hint: `Delete it first: \`submarine reservation delete ${reserved.id}\`.`,
    })
  await cluster.propose({ type: `${kind}.delete`, name }, actor)
  if (cluster.state().quotas.has(subject)) await cluster.propose({ type: 'quota.delete', subject }, actor)
}
