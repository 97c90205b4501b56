import type { Team, Token, User } from '../../../contract/cluster/users.ts'
import { t } from '../../messages/users.ts'

/** Returns whether the user can manage the team's members. */
export const canManageTeam = (me: User | undefined, team: Team): boolean =>
  me?.role === 'admin' || team.members.some(({ user, role }) => user === me?.name && role === 'admin')

/** Returns the status badge of a user. */
export function accountState({ disabled, must_change }: User): {
  text: string
  tone: 'neutral' | 'good' | 'warn'
} {
  if (disabled) return { text: t.disabled, tone: 'neutral' }
  return must_change ? { text: t.oneTime, tone: 'warn' } : { text: t.active, tone: 'good' }
}

/** Returns a token's display name. A login token is named after the client that created it. */
export const tokenTitle = ({ kind, name }: Token): string =>
  name || (kind === 'login' ? t.loginToken : t.noName)

export const scopesText = (scopes: readonly string[]): string =>
  scopes.includes('*') ? t.allScopes : scopes.join(', ')

/** Parses a list of scopes such as `experiment:*, *:read`. An empty list means all scopes. */
export const scopesFrom = (text: string): string[] => {
  const scopes = text.split(/[\s,]+/).filter((scope) => scope !== '')
  return scopes.length > 0 ? scopes : ['*']
}
