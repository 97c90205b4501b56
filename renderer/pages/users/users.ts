import type { Team, Token, User } from '../../../contract/cluster/users.ts'
import { t } from '../../messages/users.ts'

export const isAdmin = (me: User | undefined): boolean => me?.role === 'admin'

/** May they say who belongs to it? */
export const canManageTeam = (me: User | undefined, team: Team): boolean =>
  isAdmin(me) || team.members.some(({ user, role }) => user === me?.name && role === 'admin')

/** What a person's account is at present. */
export function accountState({ disabled, must_change }: User): {
  text: string
  tone: 'neutral' | 'good' | 'warn'
} {
  if (disabled) return { text: t.disabled, tone: 'neutral' }
  return must_change ? { text: t.oneTime, tone: 'warn' } : { text: t.active, tone: 'good' }
}

/** What a token is called by: a sign-in by the program it was made with. */
export const tokenTitle = ({ kind, name }: Token): string =>
  name || (kind === 'login' ? t.loginToken : t.noName)

export const scopesText = (scopes: readonly string[]): string =>
  scopes.includes('*') ? t.allScopes : scopes.join(', ')

/** `experiment:*, *:read` as a list; nothing stands for all. */
export const scopesFrom = (text: string): string[] => {
  const scopes = text.split(/[\s,]+/).filter((scope) => scope !== '')
  return scopes.length > 0 ? scopes : ['*']
}
