import type { UserActor } from '../../../contract/index.ts'
import type { State, WorkloadRow } from '../state.ts'

const unknownUid = 1_000_000_000

/**
 * Returns the UID and GID for a user's containers. A deleted user's files still belong to their UID. For a user
 * without one, it is derived from the name, far above all assigned UIDs.
 */
export function uidOf({ users, formerNames }: Pick<State, 'users' | 'formerNames'>, name: string): number {
  const uid = (users.get(name) ?? formerNames.get(`user:${name}`))?.uid
  if (uid !== undefined) return uid
  let hash = 0x811c9dc5
  for (const byte of Buffer.from(name)) hash = Math.imul(hash ^ byte, 0x01000193) >>> 0
  return unknownUid + (hash % unknownUid)
}

/** Returns the user whose UID, groups and network a workload's tasks get. */
export const hostUserOf = ({ owner, runs_as }: Pick<WorkloadRow, 'owner' | 'runs_as'>): string =>
  runs_as?.name ?? owner

/** Returns whether a name is that of a user, or of a deleted user, who may still own work. */
export const isOrWasUser = ({ users, formerNames }: State, name: string): boolean =>
  users.has(name) || formerNames.has(`user:${name}`)

/** Returns the names of a user's teams. */
export function teamsOf({ teams }: Pick<State, 'teams'>, name: string): string[] {
  return [...teams.values()].filter(({ members }) => Object.hasOwn(members, name)).map((team) => team.name)
}

/** Returns a user as an actor with their current role and teams, or undefined if they are deleted or disabled. */
export function userActorOf(state: Pick<State, 'users' | 'teams'>, name: string): UserActor | undefined {
  const user = state.users.get(name)
  if (!user || user.disabled) return undefined
  const teams = Object.fromEntries(
    [...state.teams.values()].flatMap(({ name: team, members }) => {
      const role = Object.hasOwn(members, name) ? members[name] : undefined
      return role ? [[team, role] as const] : []
    }),
  )
  return { kind: 'user', name, role: user.role, teams }
}

/** Returns the actor for work that a user has left to the cluster. `scopes` and `via` describe the token that they used. */
export function delegateOf(
  state: Pick<State, 'users' | 'teams'>,
  name: string,
  scopes: readonly string[] | undefined,
  via?: readonly string[],
): UserActor | undefined {
  const user = userActorOf(state, name)
  return user && { ...user, ...(scopes && { scopes }), ...(via && { via }) }
}
