import { beforeEach, describe, expect, it } from 'vitest'
import { type Actor, ProblemError, type Sharing } from '../../../contract/index.ts'
import { World } from '../../api/testing/world.ts'
import { apply } from '../apply.ts'
import type { Command } from '../commands.ts'
import type { UserCommand } from './commands.ts'
import { emptyState } from '../core/transaction.ts'
import type { State, TableName } from '../state.ts'

const root: Actor = { kind: 'user', name: 'root', role: 'admin' }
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
const refused = (command: Command, code: string, message?: RegExp) => {
  const before = state
  expect(() => run(command)).toThrow(
    expect.objectContaining({
      code,
      ...(message ? { message: expect.stringMatching(message) as string } : {}),
    }),
  )
  expect(state).toBe(before)
}
const user = (name: string, more: Partial<Extract<UserCommand, { type: 'user.create' }>> = {}): void => {
  run({ type: 'user.create', name, role: 'member', password_hash: 'hash', ...more })
}
const logIn = (name: string, sha256: string, more: object = {}) =>
  run({ type: 'token.create', sha256, user: name, expires_at: '2030-01-01T00:00:00.000Z', ...more })
const keys = (table: TableName) => [...state[table].keys()]

beforeEach(() => {
  state = emptyState
  index = 0
  eventCodes = []
  const admin = { name: 'root', password_hash: 'hash' }
  const node = { name: 'host-1', address: '10.0.0.1:7460' }
  run({ type: 'cluster.create', id: 'c', name: 'lab', ca: 'PEM', sealed_ca_key: 's', admin, node })
  eventCodes = []
})

describe('users', () => {
  it("refuses to create a user with an existing or deleted user's name, in any letter case", () => {
    user('ana')
    refused(
      { type: 'user.create', name: 'ANA', role: 'member', password_hash: 'h' },
      'already_exists',
      /named ana/,
    )
    run({ type: 'user.delete', name: 'ana' })
    for (const name of ['ana', 'Ana'])
      refused(
        { type: 'user.create', name, role: 'member', password_hash: 'h' },
        'already_exists',
        /belonged to a deleted user/,
      )
    expect(eventCodes).toEqual(['user.created', 'user.deleted'])
  })

  it("gives each user a unique UID, and never reuses a deleted user's UID", () => {
    user('ana')
    user('bea', { uid: 30_000 })
    user('cleo')
    expect(['root', 'ana', 'bea', 'cleo'].map((name) => state.users.get(name)?.uid)).toEqual([
      20_000, 20_001, 30_000, 30_001,
    ])
    run({ type: 'user.delete', name: 'cleo' })
    user('dan')
    expect(state.users.get('dan')?.uid).toBe(30_002)
    refused(
      { type: 'user.create', name: 'eva', role: 'member', password_hash: 'h', uid: 30_000 },
      'already_exists',
      /bea/,
    )
    refused(
      { type: 'user.edit', name: 'ana', change: { uid: 30_001 } },
      'already_exists',
      /the deleted user cleo/,
    )
  })

  it('refuses to delete, disable or demote the last local admin', () => {
    const last = 'the last admin'
    refused({ type: 'user.delete', name: 'root' }, 'conflict', new RegExp(last))
    refused({ type: 'user.edit', name: 'root', change: { disabled: true } }, 'conflict', new RegExp(last))
    refused({ type: 'user.edit', name: 'root', change: { role: 'viewer' } }, 'conflict', new RegExp(last))
    user('directory', { role: 'admin', source: 'ldap', password_hash: '' })
    refused({ type: 'user.delete', name: 'root' }, 'conflict', new RegExp(last))
    user('ana', { role: 'admin' })
    run({ type: 'user.edit', name: 'ana', change: { disabled: true } })
    refused({ type: 'user.edit', name: 'root', change: { role: 'member' } }, 'conflict', new RegExp(last))
    run({ type: 'user.edit', name: 'ana', change: { disabled: false } })
    run({ type: 'user.delete', name: 'root' })
    refused({ type: 'user.delete', name: 'ana' }, 'conflict', new RegExp(last))
  })

  it("removes a deleted user's tokens and team memberships, but retains their jobs", () => {
    user('ana')
    run({ type: 'team.put', name: 'vision', change: {} })
    run({ type: 'team.member', team: 'vision', user: 'ana', role: 'admin' })
    logIn('ana', 'a1')
    const spec = { name: 'train', type: 'script' as const, tags: [], team: 'vision', roles: {} }
    run({ type: 'workload.create', kind: 'experiment', id: 'exp-1', spec, owner: 'ana' })
    run({ type: 'user.delete', name: 'ana' })
    expect(keys('tokens')).toEqual([])
    expect(state.teams.get('vision')?.members).toEqual({})
    expect(state.workloads.get('exp-1')?.owner).toBe('ana')
  })

  it("revokes a disabled user's tokens, and rejects logins until the user is enabled", () => {
    user('ana')
    logIn('ana', 'a1')
    logIn('ana', 'a2', { kind: 'api', id: 'tok-2', name: 'ci', scopes: ['*'] })
    logIn('root', 'r1')
    run({ type: 'user.edit', name: 'ana', change: { disabled: true } })
    expect(keys('tokens')).toEqual(['r1'])
    expect(() => logIn('ana', 'a3')).toThrow(ProblemError)
    run({ type: 'user.edit', name: 'ana', change: { disabled: false } })
    logIn('ana', 'a3')
    expect(eventCodes.filter((code) => code.startsWith('user.'))).toEqual([
      'user.created',
      'user.signed_in',
      'user.signed_in',
      'user.disabled',
      'user.enabled',
      'user.signed_in',
    ])
  })

  it('revokes login tokens, but not API tokens, when a password is changed or reset', () => {
    user('ana')
    logIn('ana', 'a1')
    logIn('ana', 'a2')
    logIn('ana', 'a3', { kind: 'api', id: 'tok-3', name: 'ci', scopes: ['*'] })
    run({ type: 'user.password', name: 'ana', password_hash: 'new', must_change: false, keep: 'a2' })
    expect(keys('tokens').toSorted()).toEqual(['a2', 'a3'])
    run({ type: 'user.password', name: 'ana', password_hash: 'newer', must_change: true })
    expect(keys('tokens')).toEqual(['a3'])
    expect(state.users.get('ana')).toMatchObject({ password_hash: 'newer', must_change: true })
    user('dora', { source: 'ldap', password_hash: '' })
    refused(
      { type: 'user.password', name: 'dora', password_hash: 'x', must_change: true },
      'conflict',
      /ldap/,
    )
  })

  it('rejects a user edit with a stale version, and emits no event for a no-op edit', () => {
    user('ana')
    const version = state.users.get('ana')?.resource_version ?? 0
    run({ type: 'user.edit', name: 'ana', change: { role: 'member', disabled: false } })
    expect(eventCodes).toEqual(['user.created'])
    run({ type: 'user.edit', name: 'ana', change: { role: 'viewer' }, if_version: version })
    refused({ type: 'user.edit', name: 'ana', change: {}, if_version: version }, 'precondition_failed')
    refused({ type: 'user.edit', name: 'nobody', change: {} }, 'not_found')
  })
})

describe('tokens', () => {
  it("retains a user's newest 200 login tokens, and allows at most 200 API tokens", () => {
    for (let at = 0; at < 203; at++) logIn('root', `s${at}`)
    expect(keys('tokens')).toHaveLength(200)
    expect(state.tokens.has('s2')).toBe(false)
    const api = (at: number) =>
      logIn('root', `k${at}`, { kind: 'api', id: `tok-${at}`, name: 'ci', scopes: ['*'] })
    for (let at = 0; at < 200; at++) api(at)
    expect(() => api(200)).toThrow(/200 API tokens/)
  })

  it("never moves a token's last-used time backwards", () => {
    logIn('root', 's1')
    const used = (at: string) =>
      run({
        type: 'tokens.used',
        used: [
          { sha256: 's1', at },
          { sha256: 'gone', at },
        ],
      })
    used('2026-03-02T00:00:00.000Z')
    used('2026-03-01T12:00:00.000Z')
    expect(state.tokens.get('s1')?.last_used_at).toBe('2026-03-02T00:00:00.000Z')
    expect(keys('tokens')).toEqual(['s1'])
  })
})

describe('teams', () => {
  it('adds, updates and removes team members, and rejects unknown users and teams', () => {
    user('ana')
    run({ type: 'team.put', name: 'vision', change: { description: 'sees' } })
    refused({ type: 'team.member', team: 'vision', user: 'nobody', role: 'member' }, 'not_found')
    refused({ type: 'team.member', team: 'none', user: 'ana', role: 'member' }, 'not_found')
    refused({ type: 'team.member', team: 'vision', user: 'ana', role: null }, 'not_found')
    refused({ type: 'team.member', team: 'vision', user: 'constructor', role: null }, 'not_found')
    run({ type: 'team.member', team: 'vision', user: 'ana', role: 'member' })
    run({ type: 'team.member', team: 'vision', user: 'ana', role: 'admin' })
    expect(state.teams.get('vision')?.members).toEqual({ ana: 'admin' })
    run({ type: 'team.member', team: 'vision', user: 'ana', role: null })
    expect(state.teams.get('vision')?.members).toEqual({})
  })

  it("refuses to delete a team with active jobs, or to reuse a deleted team's name", () => {
    run({ type: 'team.put', name: 'vision', change: {} })
    const spec = { name: 'train', type: 'script' as const, tags: [], team: 'vision', roles: {} }
    run({ type: 'workload.create', kind: 'experiment', id: 'exp-1', spec, owner: 'root' })
    refused({ type: 'team.delete', name: 'vision' }, 'conflict', /exp|1 experiment/)
    run({ type: 'team.put', name: 'speech', change: {} })
    run({ type: 'team.delete', name: 'speech' })
    refused({ type: 'team.put', name: 'Speech', change: {} }, 'already_exists')
  })

  it('rejects a team job from a non-member or a team viewer', () => {
    user('ana')
    run({ type: 'team.put', name: 'vision', change: {} })
    const spec = { name: 'train', type: 'script' as const, tags: [], team: 'vision', roles: {} }
    const submit = (id: string, owner: string): Command => ({
      type: 'workload.create',
      kind: 'experiment',
      id,
      spec,
      owner,
    })
    refused(submit('exp-1', 'ana'), 'forbidden', /not a member of team vision/)
    run({ type: 'team.member', team: 'vision', user: 'ana', role: 'viewer' })
    refused(submit('exp-1', 'ana'), 'forbidden')
    run({ type: 'team.member', team: 'vision', user: 'ana', role: 'member' })
    run(submit('exp-1', 'ana'))
  })
})

describe('sharing', () => {
  const share = (sharing: Sharing, id = 'exp-1'): Command => ({ type: 'workload.share', id, sharing })
  beforeEach(() => {
    user('ana')
    const spec = { name: 'train', type: 'script' as const, tags: [], roles: {} }
    run({ type: 'workload.create', kind: 'experiment', id: 'exp-1', spec, owner: 'ana' })
  })

  it('rejects sharing with an unknown team, or twice with the same user', () => {
    run(share({ visibility: 'everyone', shares: [{ with: 'user:root', level: 'write' }] }))
    expect(state.workloads.get('exp-1')?.sharing?.visibility).toBe('everyone')
    refused(
      share({ visibility: 'private', shares: [{ with: 'team:none', level: 'read' }] }),
      'invalid_request',
    )
    const twice = [
      { with: 'user:root', level: 'read' },
      { with: 'user:root', level: 'run' },
    ] as Sharing['shares']
    refused(share({ visibility: 'private', shares: twice }), 'invalid_request', /twice/)
    refused(share({ visibility: 'team', shares: [] }), 'invalid_request', /no team/)
    expect(eventCodes.filter((code) => code === 'experiment.shared')).toHaveLength(1)
  })
})

it('records every uploader when several users upload the same file', () => {
  const blob = { type: 'blob.create', sha256: 'f'.repeat(64), bytes: 1, holders: ['node-1'] } as const
  run({ ...blob, by: 'ana' })
  run({ ...blob, by: 'bea' })
  run({ ...blob, by: 'ana' })
  run(blob)
  expect(state.blobs.get('f'.repeat(64))?.uploaders).toEqual(['ana', 'bea'])
})

it("writes the same audit record for a user deletion however the user's teams are ordered", async () => {
  const world = await World.create(1)
  world.addUser('ana')
  for (const team of ['zeta', 'alpha']) world.addTeam(team, { ana: 'member' })
  const { state } = world.log
  const reloaded = { ...state, teams: state.teams.clear().concat([...state.teams].reverse()) }
  const entry = {
    v: 1,
    at: '2026-03-01T09:00:00.000Z',
    actor: { kind: 'system' },
    command: { type: 'user.delete', name: 'ana' },
    origin: {},
  } as const
  const [one, other] = [state, reloaded].map((each) => apply(each, 99, entry))
  expect([other?.audit, other?.events]).toEqual([one?.audit, one?.events])
  expect(one?.audit).toHaveLength(1)
  await world.close()
})
