import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { expect, test } from 'vitest'
import { commands } from '../setup/needs.ts'

test('restores the packages of a remote task in a login shell, and in no other', commands('bash'), () => {
  const env = {
    PATH: '/activated/bin:/usr/bin:/bin',
    BASH_ENV: path.resolve('container/task/login-bash.sh'),
    SUBMARINE_KERNEL: 'project',
    SUBMARINE_PATH: '/packages/bin',
  }
  const first = (flags: string) =>
    execFileSync('bash', ['--noprofile', '--norc', flags, 'printf %s "${PATH%%:*}"'], { env }).toString()
  expect([first('-lc'), first('-c')]).toEqual(['/packages/bin', '/activated/bin'])
})
