import { ProblemError } from '../../../contract/index.ts'
import type { State } from '../state.ts'

/** This is far above the UIDs that hosts assign to their local users. */
const firstUid = 20_000

/** Returns a UID above those of all current and deleted users. */
export function nextUid({ users, formerNames }: State): number {
  const taken = [...users.values(), ...formerNames.values()].map(({ uid = 0 }) => uid)
  return Math.max(firstUid - 1, ...taken) + 1
}

/**
 * Throws ProblemError `already_exists` if the UID belongs to another user, or to a deleted one whose files may remain.
 */
export function checkUid({ users, formerNames }: State, uid: number, name: string): void {
  const other = users.find((row) => row.uid === uid && row.name !== name)
  const former = formerNames.findKey((row) => row.uid === uid)
  if (!other && former === undefined) return
  const holder = other?.name ?? `the deleted user ${former?.replace(/^user:/, '')}`
  throw new ProblemError('already_exists', `UID ${uid} already belongs to ${holder}.`, {
    hint: 'Choose another UID, or omit it to get the next free one.',
  })
}
