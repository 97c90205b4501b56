import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { lockedPackage } from './npm-packages.ts'
import { checkPrerequisites } from './prerequisites.ts'

let directory: string

beforeEach(async () => {
  directory = await mkdtemp(path.join(os.tmpdir(), 'submarine-downloads-'))
})
afterEach(async () => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
  await rm(directory, { recursive: true })
})

it.each([
  ['darwin', /brew install python.*brew install micromamba/s],
  ['win32', /winget install Python.*winget install Mamba/s],
  ['linux', /sudo (apt|dnf) install python3.*micromamba.*install\.sh/s],
] as const)(
  'names all missing programs of a build on %s, with their install commands',
  async (system, commands) => {
    // Windows and macOS have a python3 that only offers to install Python.
    await writeFile(path.join(directory, 'python3'), '#!/bin/sh\nexit 49\n', { mode: 0o755 })
    vi.stubEnv('PATH', directory)
    vi.stubEnv('MAMBA_EXE', undefined)
    vi.spyOn(process, 'platform', 'get').mockReturnValue(system)
    expect(() => checkPrerequisites({ python: true, micromamba: true })).toThrow(commands)
    checkPrerequisites({ python: false, micromamba: false })
  },
)

it("refuses an npm package that differs from the lockfile's checksum", async () => {
  const npm = path.join(directory, 'npm.js')
  await writeFile(npm, "require('fs').writeFileSync('other-1.0.0.tgz', 'modified')")
  vi.stubEnv('npm_execpath', npm)
  await expect(
    lockedPackage('other', () => undefined, { version: '1.0.0', integrity: 'sha512-AAAA' }),
  ).rejects.toThrow('does not match its checksum')
})
