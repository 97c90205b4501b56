import { createServer, type Server } from 'node:net'
import { once } from 'node:events'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { LdapSettings, ProblemError } from '../../../contract/index.ts'
import { base, type DirectoryServer, searcher, startDirectory } from './slapd.ts'
import { needs } from '../../setup/needs.ts'
import { createCa } from '../../../agent/pki/crypto/ca.ts'
import { checkPassword, lookUp } from '../../../agent/api/identity/ldap.ts'
import type { LdapAccess } from '../../../agent/api/identity/ldap-connection.ts'

const userBase = `ou=people,${base}`
const groups = `ou=groups,${base}`

describe('the LDAP client', needs.slapd, () => {
  let server: DirectoryServer
  beforeAll(async () => (server = await startDirectory()))
  afterAll(() => server?.stop())

  function access(more: Record<string, unknown> = {}, secret: string | null = searcher.password): LdapAccess {
    const settings = LdapSettings.parse({
      kind: 'ldap',
      urls: [server.ldap],
      ca: server.ca,
      bind_dn: searcher.dn,
      user_base: userBase,
      group_base: groups,
      domains: ['lab.example'],
      ...more,
    })
    return { settings, secret }
  }
  const problem = async (work: Promise<unknown>) => {
    const thrown = await work.then(
      (value) => `no problem, but ${JSON.stringify(value)}`,
      (error: unknown) => error,
    )
    expect(thrown).toBeInstanceOf(ProblemError)
    return thrown as ProblemError
  }

  it.each(['ldap', 'ldaps'] as const)(
    'authenticates an LDAP user over %s and returns the profile and groups',
    async (kind) => {
      const identity = await checkPassword(access({ urls: [server[kind]] }), 'ana', "ana's password")
      expect(identity).toMatchObject({ name: 'ana', display_name: 'Ana Müller', email: 'ana@lab.example' })
      expect(identity?.id).toMatch(/^[0-9a-f]{8}-[0-9a-f-]{27}$/)
      expect(identity?.groups).toEqual(
        expect.arrayContaining(['deep', `cn=deep,${groups}`, 'admins', `cn=admins,${groups}`]),
      )
      expect(identity?.groups).toHaveLength(4)
    },
  )

  it('LDAP login returns the same user ID and name however the user name is capitalized', async () => {
    const [lowerCase, upperCase] = await Promise.all([lookUp(access(), 'ana'), lookUp(access(), 'ANA')])
    expect(upperCase).toEqual(lowerCase)
  })

  it('LDAP login returns the same result for a wrong password and an unknown user', async () => {
    expect(await checkPassword(access(), 'ana', 'wrong')).toBeUndefined()
    expect(await checkPassword(access(), 'nobody', "ana's password")).toBeUndefined()
  })

  it('rejects an empty password without contacting the LDAP server', async () => {
    const dead = access({ urls: ['ldap://127.0.0.1:1'] })
    expect(await checkPassword(dead, 'ana', '')).toBeUndefined()
  })

  it.each(['*', 'an*', 'ana)(uid=*', '*)(|(uid=*', 'ana\0', '\\61na', 'ana)(&'])(
    'escapes the user name %j in the LDAP filter',
    async (user) => expect(await lookUp(access(), user)).toBeUndefined(),
  )

  it('finds the LDAP groups of a user whose DN contains parentheses, commas and umlauts', async () => {
    const identity = await checkPassword(access(), 'doerte', "doerte's password")
    expect(identity?.groups).toEqual([`cn=staff,${groups}`, 'staff'])
  })

  it("reads a user's LDAP groups from the memberOf attribute when no group search base is set", async () => {
    const direct = async (user: string) => (await lookUp(access({ group_base: undefined }), user))?.groups
    expect(await direct('chris')).toEqual([`cn=vision,${groups}`, 'vision'])
    expect((await direct('ana'))?.toSorted()).toEqual(
      [`cn=admins,${groups}`, `cn=deep,${groups}`, 'admins', 'deep'].toSorted(),
    )
  })

  it('resolves nested LDAP groups, even circular ones, only when nested lookup is enabled', async () => {
    const found = async (user: string, nested: boolean) =>
      (await lookUp(access({ nested }), user))?.groups.filter((name) => !name.includes('=')).toSorted()
    expect(await found('ana', true)).toEqual(['admins', 'deep', 'ml', 'staff'])
    expect(await found('ana', false)).toEqual(['admins', 'deep'])
    expect(await found('chris', true)).toEqual(['vision'])
  })

  it('LDAP login strips an allowed domain from a user name, and rejects other domains', async () => {
    expect((await lookUp(access(), 'eve@lab.example'))?.name).toBe('eve')
    const other = await problem(lookUp(access(), 'mallory@elsewhere.example'))
    expect([other.code, other.message]).toEqual([
      'provider_failed',
      'The domain of your user name mallory@elsewhere.example is not allowed.',
    ])
    const strict = await problem(lookUp(access({ domains: [] }), 'eve@lab.example'))
    expect(strict.code).toBe('provider_failed')
  })

  it('sends no password to an LDAP server with an untrusted certificate or a wrong host name', async () => {
    const { cert } = await createCa('another')
    for (const url of [server.ldap, server.ldaps]) {
      const wrongCa = await problem(lookUp(access({ ca: cert, urls: [url] }), 'ana'))
      expect(wrongCa.code).toBe('provider_unreachable')
      expect(String(wrongCa.cause)).toMatch(/certificate|unable to verify/i)
      const withoutCa = await problem(lookUp(access({ ca: undefined, urls: [url] }), 'ana'))
      expect(withoutCa.code).toBe('provider_unreachable')
    }
    for (const url of server.misnamed) {
      const other = await problem(checkPassword(access({ urls: [url] }), 'ana', "ana's password"))
      expect(other.code).toBe('provider_unreachable')
      expect(String(other.cause)).toContain("127.0.0.2 is not in the cert's list")
    }
  })

  it('fails over to the next LDAP server on a connection error, but not on a wrong password', async () => {
    const second = await startDirectory()
    try {
      const both = access({ urls: ['ldap://127.0.0.1:1', second.ldap], ca: second.ca })
      expect((await checkPassword(both, 'ben', "ben's password"))?.name).toBe('ben')
      expect(await checkPassword(both, 'ben', 'wrong')).toBeUndefined()
      const unresponsive = await listening()
      try {
        const hung = access({ urls: [unresponsive.url, second.ldaps], ca: second.ca, encryption: 'none' })
        expect((await checkPassword(hung, 'ben', "ben's password"))?.name).toBe('ben')
      } finally {
        unresponsive.server.close()
      }
    } finally {
      await second.stop()
    }
  })

  it('lists each unreachable LDAP server with its error', async () => {
    const none = access({ urls: ['ldap://127.0.0.1:3', 'ldaps://127.0.0.1:4'] })
    const down = await problem(checkPassword(none, 'ana', "ana's password"))
    expect(down.code).toBe('provider_unreachable')
    const [first, second] = String((down.cause as Error).message).split('; ')
    expect(first).toMatch(/^ldap:\/\/127\.0\.0\.1:3: .*ECONNREFUSED/)
    expect(second).toMatch(/^ldaps:\/\/127\.0\.0\.1:4: .*ECONNREFUSED/)
  })

  it.each([
    ['bind account', {}, 'wrong', /rejected the bind account cn=submarine/],
    ['user base DN', { user_base: `ou=none,${base}` }, searcher.password, /Base DN ou=none.* not found/],
    ['user filter', { user_filter: '(|(uid={user})(uid=ben))' }, searcher.password, /matches 2 entries/],
    ['name attribute', { name_attribute: 'employeeNumber' }, searcher.password, /has no employeeNumber/],
  ] as const)('reports a misconfigured LDAP %s', async (_what, more, secret, message) => {
    const found = await problem(checkPassword(access(more, secret), 'ana', "ana's password"))
    expect(found.code).toBe('provider_failed')
    expect(found.message).toMatch(message)
  })
})

/** Accepts connections and never responds. */
async function listening(): Promise<{ server: Server; url: string }> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  server.on('connection', (socket) => {
    socket.on('data', () => socket.destroy())
    socket.on('error', () => undefined)
  })
  return { server, url: `ldap://127.0.0.1:${(server.address() as { port: number }).port}` }
}
