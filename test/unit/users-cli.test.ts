import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { runCli } from '../../cli/testing/run-cli.ts'

let served: Served
beforeAll(async () => {
  served = await serve({ nodes: 1 })
  served.world.addUser('otto')
})
afterAll(() => served.close())

/** Returns a function that runs the CLI as this user. */
function as(user: string, input?: string) {
  const env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn(user) }
  return (...args: string[]) => runCli(args, { env, ...(input === undefined ? {} : { input }) })
}
const succeeded = { code: 0, stderr: '' }

describe('user, team and token commands', () => {
  it('creates a user with a one-time password that must be changed', async () => {
    const admin = as('admin')
    const created = await admin('user', 'create', 'ana', '--display-name', 'Ana Li', '--role', 'member')
    // There is a note on stderr if this machine has an account with the same name.
    expect(created.code).toBe(0)
    expect(created.stdout).toMatch(/One-time password \(shown only once\): \S{10,}\n/)
    const password = /once\): (\S+)/.exec(created.stdout)?.[1] ?? ''
    const ana = as('ana', `${password}\nmy own long password\n`)
    expect(await ana('experiment', 'list')).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('submarine account passwd') as string,
    })
    const short = await as('ana', `${password}\nshort\n`)('account', 'passwd', '--password-stdin')
    expect(short).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('too short (5 characters)') as string,
    })
    expect(await ana('account', 'passwd', '--password-stdin')).toMatchObject({ code: 0 })
    expect((await ana('account', 'whoami')).stdout).toMatch(/name +ana\nrole +member\nstate +active\n/)
    expect(await as('ana')('experiment', 'list')).toMatchObject({ code: 0 })
    expect(await as('ana', 'one line\n')('account', 'passwd', '--password-stdin')).toMatchObject({ code: 2 })
  })

  it('edits and disables a user, and requires --yes to delete one', async () => {
    const admin = as('admin')
    expect((await admin('user', 'edit', 'ana', '--role', 'viewer')).stdout).toMatch(/role +viewer/)
    expect((await admin('user', 'edit', 'ana', '--groups', '2001,2002')).stdout).toMatch(/groups +2001, 2002/)
    expect((await admin('user', 'edit', 'ana', '--groups', '')).stdout).not.toContain('groups')
    expect(await admin('user', 'edit', 'ana', '--groups', '6')).toMatchObject({ code: 2 })
    expect(await admin('user', 'edit', 'ana')).toMatchObject({ code: 2 })
    expect((await admin('user', 'disable', 'ana')).stdout).toMatch(/state +disabled/)
    expect((await admin('user', 'list')).stdout).toMatch(/NAME.*\nadmin +admin.*\nana +viewer +disabled/)
    expect((await admin('user', 'enable', 'ana')).stdout).toMatch(/state +active/)
    expect((await admin('user', 'reset-password', 'ana')).stdout).toContain('One-time password')
    expect(await admin('user', 'delete', 'ana')).toMatchObject({ code: 2 })
    expect(await admin('user', 'delete', 'ana', '--yes')).toMatchObject({
      code: 0,
      stdout: 'Deleted user ana.\n',
    })
    expect(await admin('user', 'get', 'ana')).toMatchObject({ code: 3 })
    expect(await as('otto')('user', 'create', 'eve')).toMatchObject({ code: 4 })
  })

  it('adds and removes team members', async () => {
    const admin = as('admin')
    await admin('team', 'set', 'bio', '--description', 'biologists', '--group', 'cn=bio')
    expect((await admin('team', 'add', 'bio', 'otto', '--role', 'admin')).stdout).toMatch(
      /members +otto \(admin\)\ngroups +cn=bio/,
    )
    expect((await as('otto')('team', 'list')).stdout).toMatch(/bio +1 +otto +biologists/)
    expect(await as('otto')('team', 'remove', 'bio', 'otto')).toMatchObject(succeeded)
    expect(await admin('team', 'delete', 'bio', '--yes')).toMatchObject({ code: 0 })
    expect(await admin('team', 'get', 'bio')).toMatchObject({ code: 3 })
  })

  it('creates and revokes an API token that is limited to its scopes', async () => {
    const otto = as('otto')
    const created = await otto(
      'account',
      'token',
      'create',
      'dashboard',
      '--scope',
      'node:read',
      '--days',
      '7',
    )
    expect(created).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('will not be shown again') as string,
    })
    const env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: created.stdout.trim() }
    expect(await runCli(['node', 'list'], { env })).toMatchObject({ code: 0 })
    expect(await runCli(['experiment', 'list'], { env })).toMatchObject({ code: 4 })
    const [, id = ''] =
      /(tok-\w+) +api +otto +dashboard +node:read/.exec((await otto('account', 'token', 'list')).stdout) ?? []
    expect(await otto('account', 'token', 'delete', id)).toMatchObject(succeeded)
    expect(await runCli(['node', 'list'], { env })).toMatchObject({ code: 4 })
    expect(await otto('account', 'token', 'create', 'x', '--scope', 'nodes')).toMatchObject({ code: 2 })
  })

  it('the CLI shares an experiment, and `can-i` reports the resulting permissions', async () => {
    served.world.submit('exp-1', { owner: 'admin' })
    const admin = as('admin')
    const otto = as('otto')
    const may = (action: string) => otto('account', 'can-i', action, 'experiment', 'exp-1')
    expect(await may('experiment:read')).toMatchObject({ code: 4, stdout: 'no\n' })
    expect(
      (await admin('experiment', 'share', 'exp-1', '--with', 'user:otto', '--level', 'write')).stdout,
    ).toBe('exp-1: private, user:otto (write)\n')
    expect(await may('experiment:stop')).toMatchObject({ code: 0, stdout: 'yes\n' })
    expect(await may('experiment:delete')).toMatchObject({ code: 4 })
    const less = await admin(
      'experiment',
      'share',
      'exp-1',
      '--without',
      'user:otto',
      '--visibility',
      'everyone',
    )
    expect(less.stdout).toBe('exp-1: everyone\n')
    expect(await may('experiment:stop')).toMatchObject({ code: 4 })
    expect(await may('experiment:read')).toMatchObject({ code: 0 })
    expect(await admin('experiment', 'share', 'exp-1')).toMatchObject({ code: 2 })
    expect(await otto('account', 'can-i', 'experiment:create')).toMatchObject({ code: 0 })
    expect(await otto('account', 'can-i', 'experiment:eat')).toMatchObject({ code: 2 })
  })
})

it.each([
  ['team', 'otto'],
  ['volume', 'old.txt'],
  ['model', '1'],
])('`%s delete vision %s` deletes nothing if one of the two names does not exist', async (kind, part) => {
  const admin = as('admin')
  const create = kind === 'model' ? ['register', '--from', import.meta.filename] : ['set']
  for (const name of ['vision', 'speech'])
    expect(await admin(kind, ...create, name)).toMatchObject({ code: 0 })
  expect(await admin(kind, 'delete', 'vision', part, '--yes')).toMatchObject({ code: 3, stdout: '' })
  expect(await admin(kind, 'delete', 'vision', 'speech', '--yes')).toMatchObject({ code: 0 })
})
