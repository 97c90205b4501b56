import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { client, type Issuer, startIssuer, Visitor } from '../../test/setup/issuer.ts'
import { serve, type Served } from './testing/served.ts'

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
const me = async (token: string) =>
  (await send('GET', '/me', undefined, { authorization: `Bearer ${token}` })).body

describe('identity providers', () => {
  it("shows identity providers only to admins, except for the login page's public list", async () => {
    agent.world.addUser('carl')
    const headers = { authorization: `Bearer ${agent.world.logIn('carl')}` }
    for (const path of ['/identity-providers', '/identity-providers/lab'])
      expect((await send('GET', path, undefined, headers)).status).toBe(403)
    expect((await send('GET', '/identity-providers/public', undefined, {})).body).toEqual({ items: [] })
  })

  it.each([
    ['public', { kind: 'oidc', issuer: 'https://id.example', client_id: 'c' }, '/path/provider'],
    ['lab', { kind: 'oidc', issuer: 'http://id.example', client_id: 'c' }, '/settings/issuer'],
    ['lab', { kind: 'oidc', issuer: 'https://id.example', client_id: 'c', ca: 'no' }, '/settings/ca'],
    ['lab', { kind: 'ldap', urls: ['http://x'], user_base: 'dc=x' }, '/settings/urls/0'],
    [
      'lab',
      { kind: 'ldap', urls: ['ldap://x'], user_base: 'dc=x', user_filter: '(uid=*)' },
      '/settings/user_filter',
    ],
  ])('rejects an invalid identity provider and names the field: %s %o', async (name, settings, pointer) => {
    const { status, body } = await connect(name, settings)
    expect(status).toBe(400)
    expect(body).toMatchObject({ errors: [{ pointer }] })
  })
})

/** Creates a team for all users in the group `ml`, from any identity provider. */
const teamOfGroup = () =>
  agent.world.log.propose(
    { type: 'team.put', name: 'vision', change: { groups: ['ml'] } },
    { kind: 'system' },
  )

describe('OpenID Connect login', () => {
  let issuer: Issuer
  const callback = () => `${agent.origin}/api/v2/login/campus/callback`
  beforeAll(async () => {
    teamOfGroup()
    issuer = await startIssuer({
      people: {
        dana: { preferred_username: 'dana', name: 'Dana', groups: ['ml'] },
        ben: { preferred_username: 'ben' },
      },
      redirectUris: [callback()],
      afterSignOut: [`${agent.origin}/`],
    })
    const settings = {
      kind: 'oidc',
      issuer: issuer.url,
      client_id: client.id,
      title: 'Campus',
      scopes: ['openid', 'profile', 'email', 'groups'],
    }
    expect((await connect('campus', settings, client.secret)).status).toBe(200)
  })
  afterAll(() => issuer?.stop())
  let cookie: string
  beforeEach(() => (cookie = ''))

  const get = async (path: string) => {
    const answer = await agent.fetch(path, { redirect: 'manual', headers: cookie ? { cookie } : {} })
    return {
      status: answer.status,
      location: answer.headers.get('location') ?? '',
      cookies: answer.headers.getSetCookie(),
    }
  }
  const valueOf = (cookies: readonly string[], name: string) =>
    cookies
      .find((one) => one.startsWith(`${name}=`))
      ?.split(';')[0]
      ?.slice(name.length + 1) ?? ''
  /** Starts a login, and returns the callback path that the provider redirects to. */
  async function logInUntilCallback(login: string): Promise<string> {
    const started = await get('/api/v2/login/campus')
    expect(started.status).toBe(302)
    cookie = `submarine_login_state=${valueOf(started.cookies, 'submarine_login_state')}`
    expect(started.cookies[0]).toMatch(/; Max-Age=600; Path=\/api\/v2\/login; HttpOnly; SameSite=Lax$/)
    const back = await new Visitor(login).walk(started.location, callback())
    return back.pathname + back.search
  }
  const problemIn = (cookies: readonly string[]) =>
    JSON.parse(decodeURIComponent(valueOf(cookies, 'submarine_login_problem'))) as { code: string }

  it('lists an OIDC provider publicly without its issuer URL', async () => {
    const { body, text } = await send('GET', '/identity-providers/public', undefined, {})
    expect(body).toEqual({ items: [{ name: 'campus', kind: 'oidc', title: 'Campus' }] })
    expect(text).not.toContain(issuer.url)
  })

  it('sets the login cookie after an OIDC login, and leaks no token to URLs or logs', async () => {
    const { status, location, cookies } = await get(await logInUntilCallback('dana'))
    expect([status, location]).toEqual([302, '/'])
    expect(cookies.find((one) => one.startsWith('submarine_login='))).toMatch(/HttpOnly; SameSite=Strict/)
    const token = valueOf(cookies, 'submarine_login')
    expect(await me(token)).toMatchObject({ name: 'dana', source: 'campus', teams: [{ team: 'vision' }] })
    expect(valueOf(cookies, 'submarine_login_state')).toBe('')
    expect(agent.logged.join('')).not.toMatch(/[?&]code=/)
    expect(agent.logged.join('')).not.toContain(token)
  })

  it('rejects an OIDC callback that is replayed or comes from another browser', async () => {
    const stolen = await logInUntilCallback('dana')
    const own = cookie
    cookie = ''
    expect(problemIn((await get(stolen)).cookies)).toMatchObject({ code: 'bad_credentials' })
    await logInUntilCallback('dana')
    expect(problemIn((await get(stolen)).cookies)).toMatchObject({ code: 'provider_failed' })
    cookie = own
    expect((await get(stolen)).location).toBe('/')
    expect(problemIn((await get(stolen)).cookies).code).toMatch(/^provider_failed$/)
  })

  it('rejects an OIDC callback after ten minutes', async () => {
    const back = await logInUntilCallback('dana')
    agent.world.now += 11 * 60_000
    expect(problemIn((await get(back)).cookies)).toMatchObject({ code: 'bad_credentials' })
  })

  it('never logs an OIDC user in to a local account with the same name', async () => {
    const { cookies, location } = await get(await logInUntilCallback('ben'))
    expect(location).toBe('/')
    expect(problemIn(cookies)).toMatchObject({ code: 'conflict' })
    expect(valueOf(cookies, 'submarine_login')).toBe('')
  })

  it('restarts an OIDC login automatically after the provider rotates its keys', async () => {
    await get(await logInUntilCallback('dana'))
    issuer.rotate()
    const back = await logInUntilCallback('dana')
    const again = await get(back)
    expect(again.location).toContain(`${issuer.url}/auth`)
    cookie = `submarine_login_state=${valueOf(again.cookies, 'submarine_login_state')}`
    const { pathname, search } = await new Visitor('dana').walk(again.location, callback())
    expect(valueOf((await get(pathname + search)).cookies, 'submarine_login')).not.toBe('')
  })

  it('redirects a logout to the OIDC provider, and handles an unknown provider', async () => {
    expect((await get('/api/v2/login/campus/end')).location).toContain(`${issuer.url}/session/end?`)
    expect((await get('/api/v2/login/none/end')).location).toBe('/')
    expect(problemIn((await get('/api/v2/login/none')).cookies)).toMatchObject({ code: 'not_found' })
  })

  it('logs a CLI client in with the OIDC device flow', async () => {
    const { body, status } = await send('POST', '/login/campus/device', undefined, {})
    expect(status).toBe(201)
    const poll = (handle: string) => send('POST', '/login/campus/device/poll', { handle }, {})
    const handle = String(body['handle'])
    expect((await poll(handle)).body).toMatchObject({ login: null })
    expect((await poll('junk')).body).toMatchObject({ code: 'bad_credentials' })
    await new Visitor('dana').walk(String(body['verification_uri_complete']), 'never').catch(() => undefined)
    expect((await poll(handle)).body).toMatchObject({ login: { user: 'dana' } })
    expect((await poll(handle)).status).toBeGreaterThanOrEqual(400)
  })

  it('reports the redirect URIs and reachability of an OIDC provider', async () => {
    const { body } = await send('POST', '/identity-providers/campus/check', {})
    expect(body).toMatchObject({
      ok: true,
      user: null,
      redirect_uris: expect.arrayContaining([callback()]) as object,
    })
    await issuer.stop()
    expect((await send('POST', '/identity-providers/campus/check', {})).body).toMatchObject({ ok: false })
    expect(problemIn((await get('/api/v2/login/campus')).cookies)).toMatchObject({
      code: 'provider_unreachable',
    })
  })
})
