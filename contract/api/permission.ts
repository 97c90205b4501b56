import type { KindName } from '../kinds/index.ts'
import { type Level, levels, type Visibility } from './levels.ts'
import { sessionAllows, type SessionLimits } from './session-login.ts'

/** The caller of a request. It is passed through every service and stored in the log. */
export type Actor =
  | UserActor
  | { readonly kind: 'task'; readonly task: string; readonly workload: string; readonly attempt: number }
  | { readonly kind: 'node'; readonly node: string }
  | { readonly kind: 'system' }
  /** Reads the agents' metrics and nothing else. */
  | { readonly kind: 'monitor' }
  | { readonly kind: 'anonymous' }

export interface UserActor {
  readonly kind: 'user'
  readonly name: string
  readonly role: UserRole
  /** The user's role in each of their teams. */
  readonly teams?: Readonly<Record<string, TeamRole>>
  /** The scopes of the request's token. If absent, the token has all of the user's permissions. */
  readonly scopes?: readonly string[]
  /** The ID of the request's token. */
  readonly token?: string
  /** The IDs of the tokens behind the request, oldest first: those that created its token, or that started its pipeline or schedule. */
  readonly via?: readonly string[]
  /** Set for the login of a session, and for the pipelines and sweeps that it has submitted. */
  readonly session?: SessionLimits
  /** Whether the user logged in with a one-time password, and can do nothing but change it. */
  readonly must_change?: boolean
}

export const roles = ['admin', 'member', 'viewer'] as const
export type UserRole = (typeof roles)[number]
export const teamRoles = ['admin', 'member', 'viewer'] as const
export type TeamRole = (typeof teamRoles)[number]

export * from './levels.ts'

interface Sharing {
  readonly visibility: Visibility
  readonly shares: readonly { readonly with: string; readonly level: Level }[]
}

/** The object of an access check. Absent for lists. */
export interface AccessTarget {
  readonly owner?: string
  readonly team?: string | null
  readonly sharing?: Sharing | undefined
  readonly workload?: string
  /** If the object has a team, its owner has no special access after leaving that team. */
  readonly belongsToTeam?: boolean
  /** The teams whose volumes a workload mounts. A share lets no other user enter it. */
  readonly volumeTeams?: readonly string[] | undefined
  /** Only its owner and cluster admins can enter a private session, because it has the owner's home and login. */
  readonly isPrivateSession?: boolean
  /** No actor has access to an object in the trash. */
  readonly isTrashed?: boolean
}

/**
 * The role that an action requires. `logged-in`: any user. `member`: any user except viewers. `team-admin`: an admin of the
 * team in question. `cluster-admin`: a cluster admin. A level: that access to the object, or an admin if there is none.
 */
type Requirement = 'logged-in' | 'member' | 'team-admin' | 'cluster-admin' | Level

/** Everything that can be permitted, and what it needs. */
const needs = {
  'self:read': 'logged-in',
  'cluster:read': 'logged-in',
  'cluster:admin': 'cluster-admin',
  'node:read': 'logged-in',
  'node:admin': 'cluster-admin',
  'monitoring:read': 'cluster-admin',
  'experiment:read': 'read',
  'experiment:create': 'member',
  'experiment:edit': 'write',
  'experiment:stop': 'write',
  'experiment:exec': 'write',
  'experiment:delete': 'admin',
  'experiment:share': 'admin',
  'log:read': 'read',
  'artifact:read': 'read',
  'metric:read': 'read',
  'metric:write': 'write',
  'event:read': 'read',
  'blob:create': 'member',
  'image:read': 'logged-in',
  'image:create': 'member',
  'image:delete': 'admin',
  'mirror:read': 'logged-in',
  'mirror:create': 'member',
  'mirror:admin': 'cluster-admin',
  'runtime:read': 'logged-in',
  'runtime:admin': 'cluster-admin',
  'queue:read': 'logged-in',
  'queue:admin': 'cluster-admin',
  'quota:read': 'logged-in',
  'quota:admin': 'cluster-admin',
  'usage:read': 'logged-in',
  'user:read': 'logged-in',
  'user:admin': 'cluster-admin',
  'team:read': 'logged-in',
  'team:edit': 'team-admin',
  'team:leave': 'logged-in',
  'team:admin': 'cluster-admin',
  'token:read': 'logged-in',
  'token:create': 'logged-in',
  'token:delete': 'logged-in',
  'secret:use': 'run',
  'project:log': 'run',
  'endpoint:call': 'read',
  'workspace:sync': 'cluster-admin',
  'policy:read': 'logged-in',
  'policy:admin': 'cluster-admin',
  'kerberos:read': 'logged-in',
  'kerberos:admin': 'cluster-admin',
  'audit:read': 'cluster-admin',
} as const satisfies Record<string, Requirement>

/** Every kind of resource has these actions, such as `secret:edit`. Only admins change compute clusters. */
export const resourceNeeds = {
  read: 'read',
  create: 'member',
  edit: 'write',
  delete: 'admin',
  share: 'admin',
} as const

export type Action = keyof typeof needs | `${KindName}:${keyof typeof resourceNeeds}`
/** The actions that do not derive from the list of kinds. `actions.ts` has all of them. */
export const fixedActions = Object.keys(needs) as [Action, ...Action[]]

/** The list of kinds is not imported here, because its schemas would slow down the console's first load. */
const requirementOf = (action: Action): Requirement =>
  needs[action as keyof typeof needs] ??
  (action.startsWith('compute:') && action !== 'compute:read' ? 'cluster-admin' : undefined) ??
  resourceNeeds[action.split(':')[1] as keyof typeof resourceNeeds] ??
  'cluster-admin'

/** The only actions allowed to a task, which can read and report to its own experiment. */
const byTask: ReadonlySet<Action> = new Set([
  'experiment:read',
  'metric:read',
  'metric:write',
  'log:read',
  'artifact:read',
  'workspace:sync',
  'self:read',
])

/** The only actions allowed to a user with a one-time password. */
const beforeChange: ReadonlySet<Action> = new Set(['self:read'])

/**
 * Whether the actor may perform the action, on the target if one is given. The agent, CLI and console all use this
 * check.
 */
export function permits(actor: Actor, action: Action, target?: AccessTarget): boolean {
  if (target?.isTrashed) return false
  switch (actor.kind) {
    case 'user':
      if (action === 'experiment:exec' && !mayEnter(actor, target)) return false
      return inScope(actor, action) && satisfies(actor, requirementOf(action), target)
    case 'task':
      return byTask.has(action) && (action === 'self:read' || target?.workload === actor.workload)
    case 'node':
    case 'system':
      return true
    case 'monitor':
      return action === 'monitoring:read'
    case 'anonymous':
      return false
  }
}

const mayEnter = (actor: UserActor, target: AccessTarget = {}): boolean =>
  target.isPrivateSession
    ? actor.name === target.owner || actor.role === 'admin'
    : !teamExcluding(actor, target)

/** Returns a team whose volume keeps a guest from entering a workload. */
export const teamExcluding = (actor: Actor, { owner, volumeTeams }: AccessTarget = {}): string | undefined =>
  actor.kind === 'user' && actor.name !== owner
    ? volumeTeams?.find((team) => !mayActFor(actor, team))
    : undefined

/** Whether the user's token or login allows the action, whatever their role and the object. */
export function inScope({ scopes, must_change, session }: UserActor, action: Action): boolean {
  if (session && !sessionAllows(session, action)) return false
  if (must_change && !beforeChange.has(action)) return false
  return !scopes || action === 'self:read' || covers(scopes, action)
}

/** Whether one of a token's scopes matches the action. */
export function covers(scopes: readonly string[], action: Action): boolean {
  const [kind, verb] = action.split(':')
  return scopes.some((scope) => {
    const [ofKind, ofVerb] = scope.split(':')
    return (ofKind === '*' || ofKind === kind) && (ofVerb === undefined || ofVerb === '*' || ofVerb === verb)
  })
}

function satisfies(actor: UserActor, need: Requirement, target: AccessTarget | undefined): boolean {
  switch (need) {
    case 'logged-in':
      return true
    case 'cluster-admin':
      return actor.role === 'admin'
    case 'member':
      return actor.role !== 'viewer' && mayActFor(actor, target?.team)
    case 'team-admin':
      return actor.role === 'admin' || teamRole(actor, target?.team) === 'admin'
    default:
      return includes(levelOf(actor, target ?? {}), need)
  }
}

/** Only a team's members and admins, and cluster admins, can create work that is charged to the team. */
function mayActFor(actor: UserActor, team: string | null | undefined): boolean {
  if (team === undefined || team === null || actor.role === 'admin') return true
  const role = teamRole(actor, team)
  return role === 'admin' || role === 'member'
}

const teamRole = ({ teams }: UserActor, team: string | null | undefined): TeamRole | undefined =>
  team && teams && Object.hasOwn(teams, team) ? teams[team] : undefined

const levelIndex = (level: Level | null): number => (level === null ? -1 : levels.indexOf(level))
const includes = (level: Level | null, needed: Level): boolean => levelIndex(level) >= levelIndex(needed)
const higher = (a: Level | null, b: Level | null): Level | null => (levelIndex(a) >= levelIndex(b) ? a : b)

/** Returns a user's highest access level for an object, or null if they may not see it. */
export function levelOf(
  actor: UserActor,
  { owner, team, sharing, belongsToTeam }: AccessTarget,
): Level | null {
  if (actor.role === 'admin') return 'admin'
  let level: Level | null = sharing?.visibility === 'everyone' ? 'read' : null
  const inTeam = teamRole(actor, team)
  if (owner === actor.name && !(belongsToTeam && team && !inTeam)) level = 'admin'
  // Team admins are responsible for the team's quota, so they can stop what uses it.
  if (inTeam === 'admin') level = 'admin'
  else if (inTeam && sharing?.visibility !== 'private')
    level = higher(level, inTeam === 'member' ? 'run' : 'read')
  for (const share of sharing?.shares ?? []) {
    const shared = sharedLevel(actor, share)
    level = higher(level, shared)
  }
  return actor.role === 'viewer' && level !== null ? 'read' : level
}

function sharedLevel(actor: UserActor, share: Sharing['shares'][number]): Level | null {
  if (share.with === `user:${actor.name}`) return share.level
  if (!share.with.startsWith('team:')) return null
  const role = teamRole(actor, share.with.slice('team:'.length))
  if (!role) return null
  return role === 'viewer' ? 'read' : share.level
}

/** How an actor is written in events and the audit log: `user:ana`, `task:exp-…-worker-0`, `node:node-2`. */
export function actorName(actor: Actor): string {
  if (actor.kind === 'user') return `user:${actor.name}`
  if (actor.kind === 'task') return `task:${actor.task}`
  return actor.kind === 'node' ? `node:${actor.node}` : actor.kind
}
