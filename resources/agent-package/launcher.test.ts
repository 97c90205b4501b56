import { execFileSync } from 'node:child_process'
import { copyFile, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'

it('the CLI keeps its compile cache in the home directory, even if XDG_CACHE_HOME is shared', async () => {
  const home = await mkdtemp(path.join(tmpdir(), 'launcher-'))
  onTestFinished(() => rm(home, { recursive: true }))
  const launcher = path.join(home, 'submarine')
  await copyFile(path.join(import.meta.dirname, 'files/submarine'), launcher)
  await writeFile(path.join(home, 'node'), '#!/bin/sh\necho "$NODE_COMPILE_CACHE"\n', { mode: 0o755 })
  const env = { PATH: process.env.PATH, HOME: home, XDG_CACHE_HOME: tmpdir() }
  const cache = execFileSync('sh', [launcher, 'ps'], { env, encoding: 'utf8' })
  expect(cache).toBe(`${home}/.cache/submarine/compiled\n`)
})
