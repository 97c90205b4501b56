import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { serve } from '../../agent/http/testing/served.ts'
import { admin, password } from '../../agent/api/testing/world.ts'
import { startInTerminal } from '../docker/terminal.ts'

const entry = fileURLToPath(new URL('../../cli/index.ts', import.meta.url))

it('the CLI hides a typed password and asks before a deletion in a real terminal', async () => {
  const served = await serve()
  const dir = await mkdtemp(path.join(os.tmpdir(), 'submarine-terminal-'))
  const env = {
    PATH: process.env['PATH'],
    HOME: dir,
    SUBMARINE_CONFIG: path.join(dir, 'config.json'),
    NO_COLOR: '1',
  }
  const submarine = (...args: string[]) => startInTerminal(dir, [process.execPath, entry, ...args], env)
  const login = await submarine('login', served.origin)
  await login.sees('User name:')
  login.type('admin\r')
  await login.sees('Password')
  login.type(`${password}\r`)
  expect(await login.ended, login.shown()).toBe(0)
  expect(login.shown()).not.toContain(password)
  served.world.log.propose({ type: 'team.put', name: 'vision', change: {} }, admin)

  for (const [answer, code, message] of [
    ['n', 1, 'Nothing was changed'],
    ['y', 0, 'Deleted team vision.'],
  ] as const) {
    const deletion = await submarine('team', 'delete', 'vision')
    await deletion.sees('Delete team vision? [y/N]')
    deletion.type(`${answer}\r`)
    expect(await deletion.ended).toBe(code)
    expect(deletion.shown()).toContain(message)
  }
  await served.close()
  await rm(dir, { recursive: true })
})
