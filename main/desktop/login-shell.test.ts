import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { adoptLoginShell } from './login-shell.ts'

const exports = 'export SSH_AUTH_SOCK="/my keys/agent" PATH=/opt/proxy:/bin\n'
const adopted = { SSH_AUTH_SOCK: '/my keys/agent', PATH: '/opt/proxy:/bin:/usr/bin' }

async function start(profile: string, more: NodeJS.ProcessEnv = {}) {
  const HOME = await mkdtemp(path.join(os.tmpdir(), 'submarine-shell-'))
  onTestFinished(() => rm(HOME, { recursive: true }))
  await writeFile(path.join(HOME, '.profile'), profile)
  const env = { HOME, SHELL: '/bin/sh', PATH: '/usr/bin:/bin', ...more }
  const report = vi.fn()
  const ready = adoptLoginShell(env, report, 2000)
  await Promise.all([ready(), ready()])
  return { env, report }
}

it.each([
  ['prints text', 'printf "PATH=/wrong"'],
  ['asks a question', 'read answer'],
  ['starts tmux when it is interactive', 'case $- in *i*) exec true;; esac'],
  ['hangs when it is interactive', 'case $- in *i*) exec sleep 60;; esac'],
])('takes the SSH agent and the PATH from a login shell that %s', async (_, line) => {
  const { env, report } = await start(exports + line)
  expect(env).toMatchObject(adopted)
  expect(report).not.toHaveBeenCalled()
})

it('does not change the environment of a terminal', async () => {
  expect((await start(exports, { TERM: 'xterm' })).env.PATH).toBe('/usr/bin:/bin')
})

it('says once that the login shell failed', async () => {
  const { env, report } = await start('exit 1')
  expect(env.PATH).toBe('/usr/bin:/bin')
  expect(report).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('SSH agent'), expect.any(Error))
})
