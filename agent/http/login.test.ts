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
  it('are for admins, but for what the sign-in page offers', async () => {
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
  ])('are refused with what would be right: %s %o', async (name, settings, pointer) => {
    const { status, body } = await connect(name, settings)
    expect(status).toBe(400)
    expect(body).toMatchObject({ errors: [{ pointer }] })
  })
})

/** Whoever is in the group ml, wherever they come from. */
const teamOfGroup = () =>
  agent.world.log.propose(
    { type: 'team.put', name: 'vision', change: { groups: ['ml'] } },
    { kind: 'system' },
  )

describe('sign-in by OpenID Connect', () => {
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
  /** From the button to where the provider sends the browser back. */
  async function come(login: string): Promise<string> {
    const begun = await get('/api/v2/login/campus')
    expect(begun.status).toBe(302)
    cookie = `submarine_login_state=${valueOf(begun.cookies, 'submarine_login_state')}`
    expect(begun.cookies[0]).toMatch(/; Max-Age=600; Path=\/api\/v2\/login; HttpOnly; SameSite=Lax$/)
    const back = await new Visitor(login).walk(begun.location, callback())
    return back.pathname + back.search
  }
  const problemIn = (cookies: readonly string[]) =>
    JSON.parse(decodeURIComponent(valueOf(cookies, 'submarine_login_problem'))) as { code: string }

  it('is offered to everybody by name alone', async () => {
    const { body, text } = await send('GET', '/identity-providers/public', undefined, {})
    expect(body).toEqual({ items: [{ name: 'campus', kind: 'oidc', title: 'Campus' }] })
    expect(text).not.toContain(issuer.url)
  })

  it('gives the cookie of a sign-in to the browser that began, and no token to any address or log', async () => {
    const { status, location, cookies } = await get(await come('dana'))
    expect([status, location]).toEqual([302, '/'])
    expect(cookies.find((one) => one.startsWith('submarine_login='))).toMatch(/HttpOnly; SameSite=Strict/)
    const token = valueOf(cookies, 'submarine_login')
    expect(await me(token)).toMatchObject({ name: 'dana', source: 'campus', teams: [{ team: 'vision' }] })
    expect(valueOf(cookies, 'submarine_login_state')).toBe('')
    expect(agent.logged.join('')).not.toMatch(/[?&]code=/)
    expect(agent.logged.join('')).not.toContain(token)
  })

  it('does not take an answer that another browser asked for, nor one a second time', async () => {
    const stolen = await come('dana')
    const [own] = [cookie, (cookie = '')]
    expect(problemIn((await get(stolen)).cookies)).toMatchObject({ code: 'bad_credentials' })
    await come('dana')
    expect(problemIn((await get(stolen)).cookies)).toMatchObject({ code: 'provider_failed' })
    cookie = own
    expect((await get(stolen)).location).toBe('/')
    expect(problemIn((await get(stolen)).cookies).code).toMatch(/^provider_failed$/)
  })

  it('takes no longer than some minutes', async () => {
    const back = await come('dana')
    agent.world.now += 11 * 60_000
    expect(problemIn((await get(back)).cookies)).toMatchObject({ code: 'bad_credentials' })
  })

  it('never gives somebody the account of a namesake', async () => {
    const { cookies, location } = await get(await come('ben'))
    expect(location).toBe('/')
    expect(problemIn(cookies)).toMatchObject({ code: 'conflict' })
    expect(valueOf(cookies, 'submarine_login')).toBe('')
  })

  it('is begun anew by itself, once, when the provider has changed its keys', async () => {
    await get(await come('dana'))
    issuer.rotate()
    const back = await come('dana')
    const again = await get(back)
    expect(again.location).toContain(`${issuer.url}/auth`)
    cookie = `submarine_login_state=${valueOf(again.cookies, 'submarine_login_state')}`
    const { pathname, search } = await new Visitor('dana').walk(again.location, callback())
    expect(valueOf((await get(pathname + search)).cookies, 'submarine_login')).not.toBe('')
  })

  it('ends at the provider too, and nowhere for strangers', async () => {
    expect((await get('/api/v2/login/campus/end')).location).toContain(`${issuer.url}/session/end?`)
    expect((await get('/api/v2/login/none/end')).location).toBe('/')
    expect(problemIn((await get('/api/v2/login/none')).cookies)).toMatchObject({ code: 'not_found' })
  })

  it('signs a program in by another browser', async () => {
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

  it('says which address the provider has to know, and what of it answers', async () => {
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
