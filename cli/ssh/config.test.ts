import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import os from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { writeSshConfig } from './config.ts'

test("the CLI updates its own entry in a symlinked SSH config and keeps the user's settings", async () => {
  const HOME = await mkdtemp(`${os.tmpdir()}/home-`)
  onTestFinished(() => rm(HOME, { recursive: true }))
  await mkdir(`${HOME}/.ssh`)
  await writeFile(`${HOME}/dotfile`, 'User ana\n')
  await symlink('../dotfile', `${HOME}/.ssh/config`)
  for (const context of ['old', 'new']) await writeSshConfig({ env: { HOME } }, context)
  const config = await readFile(`${HOME}/dotfile`, 'utf8')
  expect(config.match(/--context.*/g)).toEqual([`--context' 'new' -- "%n"`])
  expect(config).toMatch(/\nHost \*\n#.*\nUser ana\n$/)
})
