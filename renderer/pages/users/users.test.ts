import { expect, it } from 'vitest'
import type { Team, User } from '../../../contract/cluster/users.ts'
import { accountState, canManageTeam, scopesFrom, scopesText } from './users.ts'

const user = (more: Partial<User>): User => ({
  name: 'ana',
  role: 'member',
  created_at: '2026-03-01T00:00:00Z',
  ...more,
})

it('shows an account as active, disabled or using a one-time password', () => {
  expect(accountState(user({})).text).toBe('active')
  expect(accountState(user({ must_change: true })).text).toBe('one-time password')
  expect(accountState(user({ must_change: true, disabled: true })).text).toBe('disabled')
})

it('lets only team admins and cluster admins manage a team', () => {
  const team: Team = {
    name: 'bio',
    description: '',
    groups: [],
    created_at: '',
    resource_version: 1,
    members: [
      { user: 'ana', role: 'admin' },
      { user: 'mia', role: 'member' },
    ],
  }
  expect(canManageTeam(user({}), team)).toBe(true)
  expect(canManageTeam(user({ name: 'mia' }), team)).toBe(false)
  expect(canManageTeam(user({ name: 'root', role: 'admin' }), team)).toBe(true)
  expect(canManageTeam(undefined, team)).toBe(false)
})

it("parses an API token's scopes and treats an empty list as all scopes", () => {
  expect(scopesFrom(' experiment:*,  *:read ')).toEqual(['experiment:*', '*:read'])
  expect(scopesFrom('')).toEqual(['*'])
  expect(scopesText(['*'])).toBe('all your permissions')
})
