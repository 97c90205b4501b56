import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { password } from '../../../agent/api/testing/world.ts'
import { serve, type Served } from '../../../agent/http/testing/served.ts'
import { needs } from '../../setup/needs.ts'
import { base, type DirectoryServer, searcher, startDirectory } from './slapd.ts'

let agent: Served
let admin: Record<string, string>
beforeAll(async () => {
  agent = await serve()
  admin = { authorization: `Bearer ${agent.world.logIn()}` }
  agent.world.addUser('ben')
})
afterAll(() => agent?.close())

const json = { 'content-type': 'application/json' }
async function send(method: string, path: string, body?: unknown, headers: Record<string, string> = admin) {
  const answer = await agent.fetch(`/api/v2${path}`, {
    method,
    headers: { ...json, ...headers },
    redirect: 'manual',
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  })
  const text = await answer.text()
  return {
    status: answer.status,
    answer,
    text,
    body: (text ? JSON.parse(text) : {}) as Record<string, never>,
  }
}
const connect = (name: string, settings: object, secret?: string) =>
  send('PUT', `/identity-providers/${name}`, { settings, ...(secret === undefined ? {} : { secret }) })
const logIn = (user: string, given: string) => send('POST', '/login', { user, password: given }, {})
const me = async (token: string) =>
  (await send('GET', '/me', undefined, { authorization: `Bearer ${token}` })).body

/** Creates a team for the members of the group ml. */
const teamOfGroup = () =>
  agent.world.log.propose(
    { type: 'team.put', name: 'vision', change: { groups: ['ml'] } },
    { kind: 'system' },
  )

describe('LDAP login', needs.slapd, () => {
  let server: DirectoryServer
  const settings = () => ({
    kind: 'ldap',
    urls: ['ldap://127.0.0.1:1', server.ldap],
    ca: server.ca,
    bind_dn: searcher.dn,
    nested: true,
    user_base: `ou=people,${base}`,
    group_base: `ou=groups,${base}`,
    admin_groups: ['admins'],
  })
  beforeAll(async () => {
    server = await startDirectory()
    expect((await connect('lab', settings(), searcher.password)).status).toBe(200)
    teamOfGroup()
  })
  afterAll(async () => {
    await send('DELETE', '/identity-providers/lab')
    await server?.stop()
  })

  it('never returns or logs the LDAP bind password', async () => {
    const { body, text } = await send('GET', '/identity-providers/lab')
    expect(body).toMatchObject({ name: 'lab', secret: true })
    expect(text).not.toContain(searcher.password)
    expect(agent.logged.join('')).not.toContain(searcher.password)
  })

  it('logs in an LDAP user, maps groups to teams and roles, and skips a server that is down', async () => {
    const { status, body } = await logIn('ana', "ana's password")
    expect(status).toBe(201)
    expect(body).toMatchObject({ user: 'ana', role: 'admin' })
    expect(await me(body['token'] ?? '')).toMatchObject({
      source: 'lab',
      display_name: 'Ana Müller',
      teams: [{ team: 'vision', role: 'member' }],
    })
  })

  it('LDAP login returns the same 401 for a wrong password, an empty password and an unknown user', async () => {
    for (const [user, given] of [
      ['ana', 'wrong'],
      ['ana', ''],
      ['nobody', 'x'],
      ['*', "ana's password"],
    ] as const) {
      const { status, body } = await logIn(user, given)
      expect([user, given, status, body['code'] ?? '']).toEqual([user, given, 401, 'bad_credentials'])
    }
  })

  it('does not let an LDAP user log in to a local account of the same name', async () => {
    expect((await logIn('ben', "ben's password")).status).toBe(401)
    expect((await logIn('Ben', "ben's password")).body).toMatchObject({ code: 'conflict' })
    expect((await logIn('ben', 'ben')).body).toMatchObject({ user: 'ben' })
    expect((await logIn('admin', password)).status).toBe(201)
  })

  it('revokes the token and blocks the login of a disabled LDAP user', async () => {
    const token = (await logIn('chris', "chris's password")).body['token'] ?? ''
    expect((await send('PATCH', '/users/chris', { disabled: true })).status).toBe(200)
    expect(await me(token)).toMatchObject({ code: 'unauthenticated' })
    expect((await logIn('chris', "chris's password")).body).toMatchObject({ code: 'forbidden' })
  })

  it('reports an unreachable LDAP server and a wrong bind password as provider errors', async () => {
    await connect('lab', { ...settings(), urls: ['ldap://127.0.0.1:1'] })
    expect((await logIn('ana', "ana's password")).body).toMatchObject({ code: 'provider_unreachable' })
    await connect('lab', settings(), 'wrong')
    expect((await logIn('ana', "ana's password")).body).toMatchObject({ code: 'provider_failed' })
    const { body } = await send('POST', '/identity-providers/lab/check', {})
    expect(body).toMatchObject({ ok: false, steps: [{ ok: false }, { ok: false, what: server.ldap }] })
    await connect('lab', settings(), searcher.password)
  })

  it("checks an LDAP provider and reports a test user's teams and role", async () => {
    await connect('lab', { ...settings(), urls: [server.ldap] })
    const credentials = { user: 'ana', password: "ana's password" }
    const { body, text } = await send('POST', '/identity-providers/lab/check', credentials)
    expect(body).toMatchObject({ ok: true, user: { name: 'ana', teams: ['vision'], role: 'admin' } })
    expect(text).not.toContain(searcher.password)
    expect(
      (await send('POST', '/identity-providers/lab/check', { ...credentials, password: 'x' })).body,
    ).toMatchObject({
      ok: false,
    })
  })
})
