import { type Actor, ProblemError } from '../../../contract/index.ts'
import { fieldError, invalid } from '../../../contract/messages/validation.ts'
import { subjectName } from '../../../contract/messages/format.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { State } from '../../state/state.ts'
import { hasPersonalWork } from '../../state/rules/resources.ts'
import { supportsLevel } from '../../state/rules/upgrade.ts'

/**
 * Throws ProblemError `invalid_request` at `pointer` if a `user:NAME` or `team:NAME` does not exist. Otherwise a
 * mistyped name would be stored and silently have no effect.
 */
export function checkSubjectExists(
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

/** Deletes a user or team and its quota. Throws ProblemError `conflict` if it is the only holder of a reservation. */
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
    throw new ProblemError('conflict', `Reservation ${reserved.name} is only for ${subjectName(subject)}.`, {
      hint: `Delete it first: \`submarine cluster reservation delete ${reserved.id}\`.`,
    })
  if (kind === 'user' && !supportsLevel(cluster.state(), 3) && hasPersonalWork(cluster.state(), name))
    throw new ProblemError(
      'conflict',
      `Cannot delete ${name} yet: a node runs an older version, which would delete this user's work.`,
      {
        hint: `Finish the upgrade first. To block the account now, run \`submarine user disable ${name}\`.`,
      },
    )
  await cluster.propose({ type: `${kind}.delete`, name }, actor)
  if (cluster.state().quotas.has(subject)) await cluster.propose({ type: 'quota.delete', subject }, actor)
}
