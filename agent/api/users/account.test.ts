import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { actions, type Actor } from '../../../contract/index.ts'
import type { Directories } from './directories.ts'
import { createAccount, type AccountService } from './account.ts'
import { admin, password, World } from '../testing/world.ts'
import { TokenUse } from '../access/token-use.ts'

/** No LDAP directory is configured. */
const noDirectories: Directories = { check: async () => undefined }

let world: World
let account: AccountService
let use: TokenUse
beforeEach(async () => {
  world = await World.create(1)
  use = new TokenUse(world.cluster, () => world.now)
  account = createAccount(world.deps(), use, noDirectories)
})
afterEach(() => {
  use.close()
  return world.close()
})

const office = '192.0.2.1'
const wrongLogin = (address = office, user = 'admin') =>
  account
    .logIn({ user, password: 'guess' }, { address })
    .catch((error: unknown) => error as { code: string; retryAfter?: number })
const correctLogin = (address = office) => account.logIn({ user: 'admin', password }, { address })

describe('login', () => {
  it('issues a login token for 30 days, and stores only its digest', async () => {
    const { token, expires_at } = await correctLogin()
    expect(Date.parse(expires_at) - world.now).toBe(30 * 24 * 3600 * 1000)
    expect(JSON.stringify(world.log.state.tokens)).not.toContain(token)
    expect(await account.actorOf(token)).toMatchObject(admin)
    world.now += 30 * 24 * 3600 * 1000
    await expect(account.actorOf(token)).rejects.toMatchObject({ code: 'unauthenticated' })
    expect(account.stillThere(token)).toBeUndefined()
  })

  it('returns the same error for a wrong password and an unknown user', async () => {
    expect(await wrongLogin()).toMatchObject({ code: 'bad_credentials' })
    expect(await wrongLogin(office, 'nobody')).toMatchObject({ code: 'bad_credentials' })
    expect(await wrongLogin(office, '__proto__')).toMatchObject({ code: 'bad_credentials' })
  })

  it('delays repeated failed logins exponentially, up to one minute', async () => {
    for (let at = 0; at < 5; at++) expect(await wrongLogin()).toMatchObject({ code: 'bad_credentials' })
    const waits: number[] = []
    for (let at = 0; at < 9; at++) {
      const refused = await wrongLogin()
      expect(refused).toMatchObject({ code: 'rate_limited' })
      waits.push(Number('retryAfter' in refused ? refused.retryAfter : 0))
      world.now += (waits.at(-1) ?? 0) * 1000
      expect(await wrongLogin()).toMatchObject({ code: 'bad_credentials' })
    }
    expect(waits).toEqual([1, 2, 4, 8, 16, 32, 60, 60, 60])
    // The correct password is also rate-limited. After the delay it succeeds and resets the counter.
    await expect(correctLogin()).rejects.toMatchObject({ code: 'rate_limited' })
    world.now += 60_000
    await correctLogin()
    expect(await wrongLogin()).toMatchObject({ code: 'bad_credentials' })
    await correctLogin()
  })

  it('rate-limits failed logins separately for each pair of user and IP address', async () => {
    for (let at = 0; at < 20; at++) await wrongLogin(office, `guessed-${at % 2}`)
    await correctLogin()
    for (let at = 0; at < 20; at++) await wrongLogin('198.51.100.7')
    await correctLogin()
  })

  it('verifies at most 8 passwords at once to limit memory use', async () => {
    let running = 0
    let peak = 0
    const slow = createAccount(
      world.deps(world.cluster, {
        verifyPassword: async () => {
          peak = Math.max(peak, ++running)
          await new Promise((resolve) => setTimeout(resolve, 10))
          running--
          return true
        },
      }),
      use,
      noDirectories,
    )
    const all = Array.from({ length: 50 }, (_, at) =>
      slow.logIn({ user: 'admin', password }, { address: `10.0.0.${at}` }),
    )
    const results = await Promise.allSettled(all)
    expect(peak).toBe(8)
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(8)
  })

  it('fails a login when the cluster has no leader', async () => {
    world.log.setLeader(null)
    await expect(correctLogin()).rejects.toMatchObject({ code: 'no_leader' })
    await expect(account.actorOf('sdc_unknown')).rejects.toMatchObject({ code: 'no_leader' })
  })
})

describe('task tokens', () => {
  it("accepts a task's API token only while the attempt it was issued for is running", async () => {
    const [task = ''] = world.submit('exp-1')
    const [token = ''] = world.run('exp-1')
    const actor: Actor = { kind: 'task', task, workload: 'exp-1', attempt: 1 }
    expect(await account.actorOf(token)).toEqual(actor)
    expect(await account.actorOf(token)).toEqual(actor)
    world.finish(task)
    await expect(account.actorOf(token)).rejects.toMatchObject({ code: 'unauthenticated' })
  })

  it('gives a task token a fixed set of permissions and no user account', async () => {
    world.submit('exp-1')
    const actor = await account.actorOf(world.run('exp-1')[0] ?? '')
    const answers = await Promise.all(actions.map((action) => account.mayI(actor, action)))
    const allowed = actions.filter((_, at) => answers[at]?.allowed)
    expect(allowed).toEqual([
      'self:read',
      'experiment:read',
      'log:read',
      'artifact:read',
      'metric:read',
      'metric:write',
      'workspace:sync',
    ])
    expect(() => account.me(actor)).toThrow(expect.objectContaining({ code: 'forbidden' }))
  })
})

it("returns the current user's account, and rejects an anonymous caller", () => {
  expect(() => account.me({ kind: 'anonymous' })).toThrow(
    expect.objectContaining({ code: 'unauthenticated' }),
  )
  expect(account.me(admin)).toMatchObject({ name: 'admin', role: 'admin' })
})
