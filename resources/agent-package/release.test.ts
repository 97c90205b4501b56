import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, it } from 'vitest'
import { installersIn } from './release.ts'

it('a release includes only desktop installers of its own version and reports skipped ones', async () => {
  const dir = await mkdtemp(path.join(os.tmpdir(), 'submarine-release-'))
  const names = [
    '0.2.0_amd64.deb',
    '0.1.0_amd64.deb',
    '0.2.0_x64.exe',
    '0.2.0_x64_portable.exe',
    '0.2.0_arm64.dmg',
    '0.2.0_x64.tar.gz',
  ]
  for (const name of names) await writeFile(path.join(dir, `submarine-console_${name}`), '')
  const messages: string[] = []
  const found = await installersIn(dir, '0.2.0', (line) => messages.push(line))
  expect(found.map(({ platform, from }) => [platform, path.basename(from).split('_0.2.0_')[1]])).toEqual([
    ['linux-x64', 'amd64.deb'],
    ['mac-arm64', 'arm64.dmg'],
    ['win-x64', 'x64.exe'],
  ])
  expect(messages).toEqual([
    expect.stringContaining('submarine-console_0.1.0_amd64.deb: expected version 0.2.0'),
  ])
  expect(await installersIn(path.join(dir, 'none'), '0.2.0', () => undefined)).toEqual([])
  await rm(dir, { recursive: true })
})
