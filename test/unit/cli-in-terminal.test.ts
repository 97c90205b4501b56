import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { serve } from '../../agent/http/testing/served.ts'
import { admin, password } from '../../agent/api/testing/world.ts'
import { startInTerminal } from '../docker/terminal.ts'

const entry = fileURLToPath(new URL('../../cli/index.ts', import.meta.url))

it('somebody at a terminal signs in with a password that is not shown, and is asked before something is deleted', async () => {
  const served = await serve()
  const folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-terminal-'))
  const env = {
    PATH: process.env['PATH'],
    HOME: folder,
    SUBMARINE_CONFIG: path.join(folder, 'config.json'),
    NO_COLOR: '1',
  }
  const submarine = (...args: string[]) => startInTerminal(folder, [process.execPath, entry, ...args], env)
  const signIn = await submarine('login', served.origin)
  await signIn.sees('User name:')
  signIn.type('admin\r')
  await signIn.sees('Password')
  signIn.type(`${password}\r`)
  expect(await signIn.ended, signIn.shown()).toBe(0)
  expect(signIn.shown()).not.toContain(password)
  served.world.log.propose({ type: 'team.put', name: 'vision', change: {} }, admin)

  for (const [answer, code, said] of [
    ['n', 1, 'Nothing was changed'],
    ['y', 0, 'Deleted team vision.'],
  ] as const) {
    const asked = await submarine('team', 'delete', 'vision')
    await asked.sees('Delete team vision? [y/N]')
    asked.type(`${answer}\r`)
    expect(await asked.ended).toBe(code)
    expect(asked.shown()).toContain(said)
  }
  await served.close()
  await rm(folder, { recursive: true })
})
