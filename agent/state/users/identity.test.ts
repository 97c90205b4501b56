import { beforeEach, describe, expect, it } from 'vitest'
import { type Actor, ProblemError, ProviderSettings } from '../../../contract/index.ts'
import { apply } from '../apply.ts'
import type { Command } from '../commands.ts'
import type { IdentityCommand } from './commands.ts'
import type { State } from '../state.ts'
import { emptyState } from '../core/transaction.ts'

const root: Actor = { kind: 'user', name: 'root', role: 'admin' }
const system: Actor = { kind: 'system' }
const ldap = { kind: 'ldap', urls: ['ldaps://dc1.lab.example'], user_base: 'dc=lab' }
const oidc = { kind: 'oidc', issuer: 'https://id.lab.example', client_id: 'submarine' }
let state: State
let index: number
let eventCodes: string[]

function run(command: Command, actor = root): unknown {
  const at = new Date(Date.UTC(2026, 2, 1) + ++index * 1000).toISOString()
  const result = apply(state, index, { v: 1, at, actor, command })
  if ('problem' in result.outcome) throw result.outcome.problem
  state = result.state
  eventCodes.push(...result.events.map(({ code }) => code))
  return result.outcome.value
}
function refused(command: Command, code: string): ProblemError {
  const before = state
  try {
    run(command, system)
  } catch (error) {
    expect(error).toBeInstanceOf(ProblemError)
    expect((error as ProblemError).code).toBe(code)
    expect(state).toBe(before)
    return error as ProblemError
  }
  throw new Error('it was allowed')
}
const provider = (name: string, settings: object, more: object = {}) =>
  run({ type: 'identityProvider.put', name, settings: ProviderSettings.parse(settings), ...more })
type Sync = Extract<IdentityCommand, { type: 'user.sync' }>
const syncCommand = (name: string, more: Partial<Sync> = {}): Sync => ({
  type: 'user.sync',
  provider: 'lab',
  external_id: `id of ${name}`,
  name,
  groups: [],
  ...more,
})
const logIn = (name: string, more: Partial<Sync> = {}) => run(syncCommand(name, more), system)
const user = (name: string) => state.users.get(name)
const team = (name: string, groups: string[]) => run({ type: 'team.put', name, change: { groups } })
const members = (name: string) => Object.keys(state.teams.get(name)?.members ?? {})

beforeEach(() => {
  state = emptyState
  index = 0
  eventCodes = []
  const admin = { name: 'root', password_hash: 'hash' }
  const node = { name: 'host-1', address: '10.0.0.1:7460' }
  run({ type: 'cluster.create', id: 'c', name: 'lab', ca: 'PEM', sealed_ca_key: 's', admin, node })
  provider('lab', ldap)
  eventCodes = []
})

describe('identity providers', () => {
  it("retains an identity provider's secret across updates, unless it is cleared", () => {
    provider('lab', ldap, { sealed: 'sealed' })
    provider('lab', { ...ldap, title: 'The lab' })
    expect(state.identityProviders.get('lab')).toMatchObject({
      sealed: 'sealed',
      settings: { title: 'The lab' },
    })
    provider('lab', ldap, { sealed: null })
    expect(state.identityProviders.get('lab')?.sealed).toBeNull()
    expect(new Set(eventCodes)).toEqual(new Set(['identity_provider.changed']))
  })

  it('rejects an identity provider update with a stale version', () => {
    const settings = ProviderSettings.parse(ldap)
    refused({ type: 'identityProvider.put', name: 'lab', settings, if_version: 1 }, 'precondition_failed')
  })

  it('refuses to change the type of an identity provider that has users', () => {
    logIn('ana')
    const settings = ProviderSettings.parse(oidc)
    refused({ type: 'identityProvider.put', name: 'lab', settings }, 'conflict')
  })

  it("revokes the logins of an identity provider's users when the provider is deleted", () => {
    logIn('ana')
    const expires_at = '2030-01-01T00:00:00.000Z'
    run({ type: 'token.create', sha256: 'a', user: 'ana', expires_at })
    run({ type: 'token.create', sha256: 'r', user: 'root', expires_at })
    run({ type: 'identityProvider.delete', name: 'lab' })
    expect([...state.tokens.keys()]).toEqual(['r'])
    refused(syncCommand('ana'), 'not_found')
    expect(user('ana')).toBeDefined()
  })
})

describe('external users', () => {
  it("creates an account at a user's first SSO login, and reuses it after the user is renamed", () => {
    expect(logIn('ana', { display_name: 'Ana M', email: 'ana@lab.example' })).toEqual({ name: 'ana' })
    expect(user('ana')).toMatchObject({ role: 'member', source: 'lab', password_hash: '' })
    expect(user('ana')?.uid).toBeGreaterThanOrEqual(20_000)
    expect(logIn('anna', { external_id: 'id of ana', display_name: 'Anna' })).toEqual({ name: 'ana' })
    expect(user('ana')).toMatchObject({ display_name: 'Anna' })
    expect(user('ana')?.email).toBeUndefined()
    expect(user('anna')).toBeUndefined()
    expect(eventCodes).toEqual(['user.created'])
  })

  it('never logs an SSO user in to a local account of the same name, regardless of letter case', () => {
    refused(syncCommand('root'), 'conflict')
    refused(syncCommand('ROOT'), 'conflict')
    expect(user('root')).toMatchObject({ password_hash: 'hash' })
  })

  it('rejects an SSO user whose name belongs to another SSO user', () => {
    provider('other', oidc)
    logIn('ana')
    refused(syncCommand('ana', { provider: 'other' }), 'conflict')
    refused(syncCommand('ana', { external_id: 'another ana' }), 'conflict')
  })

  it('links an SSO user to the account that an admin created for them', () => {
    run({ type: 'user.create', name: 'ana', role: 'viewer', password_hash: '', source: 'lab', uid: 30_000 })
    logIn('ana')
    expect(user('ana')).toMatchObject({ role: 'viewer', uid: 30_000, external_id: 'id of ana' })
  })

  it('rejects an SSO login for a disabled or deleted user, or a disabled identity provider', () => {
    logIn('ana')
    run({ type: 'user.edit', name: 'ana', change: { disabled: true } })
    refused(syncCommand('ana'), 'forbidden')
    logIn('ben')
    run({ type: 'user.delete', name: 'ben' })
    refused(syncCommand('ben'), 'already_exists')
    provider('lab', { ...ldap, enabled: false })
    refused(syncCommand('chris'), 'forbidden')
  })

  it("rejects an SSO user who is not in the identity provider's allowed_groups", () => {
    provider('lab', { ...ldap, allowed_groups: ['ML'] })
    refused(syncCommand('ana', { groups: ['staff'] }), 'forbidden')
    expect(logIn('ana', { groups: ['ml'] })).toEqual({ name: 'ana' })
  })

  it("grants an SSO user the admin role only while they are in the provider's admin_groups", () => {
    provider('lab', { ...ldap, admin_groups: ['admins'] })
    logIn('ana', { groups: ['admins'] })
    expect(user('ana')?.role).toBe('admin')
    logIn('ana')
    expect(user('ana')?.role).toBe('member')
    expect(eventCodes).toContain('user.changed')
  })

  it("keeps an SSO user's assigned role when the identity provider has no admin_groups", () => {
    logIn('ana')
    run({ type: 'user.edit', name: 'ana', change: { role: 'admin' } })
    logIn('ana')
    expect(user('ana')?.role).toBe('admin')
  })

  it("syncs an SSO user's teams with their provider groups, and keeps manual memberships", () => {
    team('vision', ['ml', 'lab:robots'])
    team('speech', ['elsewhere:ml'])
    team('guests', [])
    run({ type: 'team.member', team: 'guests', user: 'root', role: 'member' })
    logIn('ana', { groups: ['ML'] })
    expect([members('vision'), members('speech')]).toEqual([['ana'], []])
    run({ type: 'team.member', team: 'guests', user: 'ana', role: 'viewer' })
    logIn('ana', { groups: ['Robots'] })
    expect(members('vision')).toEqual(['ana'])
    logIn('ana')
    expect([members('vision'), members('guests')]).toEqual([[], ['root', 'ana']])
    expect(eventCodes.filter((code) => code.startsWith('team.member'))).toEqual([
      'team.member_set',
      'team.member_set',
      'team.member_set',
      'team.member_removed',
    ])
  })
})
