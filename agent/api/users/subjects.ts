import { ProblemError } from '../../../contract/index.ts'
import { fieldError, invalid } from '../../../contract/messages/validation.ts'
import type { State } from '../../state/state.ts'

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
