import { encodeName } from '../../../../contract/trees/path.ts'
import type { PathStatus } from '../../../state/nodes/rows.ts'
import type { State } from '../../../state/state.ts'
import { isSystemId } from './host-account.ts'
import type { PathRequest, PathResult } from './walker.ts'

/** Returns the status to store. */
export function statusOf(state: State, request: PathRequest, result: PathResult): PathStatus {
  const status = withIdentity(state, request, result)
  return result.file ? `${status}/${encodeName(result.file).slice(1, 1024)}` : status
}

/** A denial gets the UID and the groups that would give the user access, unless they are the system's or another user's. */
function withIdentity(state: State, { user }: PathRequest, { status, owner }: PathResult): PathStatus {
  if (!user || !owner) return status
  const { uid, gid, mode, isDirectory } = owner
  const groups = user.groups ?? []
  const isForeign = (id: number) =>
    id !== user.uid && [...state.users.values(), ...state.formerNames.values()].some((row) => row.uid === id)
  const isOffered = (id: number) => !isSystemId(id) && id !== user.uid && !isForeign(id)
  // A GID that equals a user's UID is that user's private group.
  const groupHelps = isOffered(gid) && mode & (isDirectory ? 0o010 : 0o040) && !groups.includes(gid)
  const withGroup = groupHelps ? [...groups, gid].join() : ''
  return `denied:${isOffered(uid) ? uid : ''}:${withGroup}${isForeign(uid) ? ':foreign' : ''}`
}
