import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { appImageOf, shippedWith } from './shipped.ts'

let folder: string
beforeEach(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-shipped-'))
})
afterEach(() => rm(folder, { recursive: true, force: true }))

it('a packaged app runs the agent beside its archive, and trusts the key that came with it', async () => {
  expect(shippedWith(folder, '0.1.0', '/checkout')).toMatchObject({
    program: undefined,
    installed: { version: '0.1.0', releaseKey: undefined },
  })
  for (const [name, text] of [
    ['agent/bin/submarine', ''],
    ['agents/submarine-release.pub', 'a key'],
  ] as const) {
    await mkdir(path.dirname(path.join(folder, name)), { recursive: true })
    await writeFile(path.join(folder, name), text)
  }
  expect(shippedWith(folder, '0.1.0', '/checkout')).toMatchObject({
    program: [path.join(folder, 'agent/bin/submarine')],
    installed: { releaseKey: 'a key' },
  })
  // That agent is for Linux; the key counts everywhere.
  expect(shippedWith(folder, '0.1.0', '/checkout', 'darwin')).toMatchObject({
    program: undefined,
    installed: { releaseKey: 'a key', platform: `mac-${process.arch}` },
  })
})

it('a checkout runs its own agent, and is offered no installer', () => {
  const checkout = path.join(import.meta.dirname, '../..')
  const { program, installed } = shippedWith(undefined, '0.1.0', checkout)
  expect(program).toEqual(['node', path.join(checkout, 'cli/start.js')])
  expect(installed.releaseKey).toBeUndefined()
})

it('is an AppImage only where it was started from within, not where it inherited the name of another one', async () => {
  const [mounted, elsewhere, link] = ['mounted', 'mounted-2', 'link'].map((name) =>
    path.join(folder, name),
  ) as [string, string, string]
  for (const place of [mounted, elsewhere]) {
    await mkdir(place)
    await writeFile(path.join(place, 'console'), '')
  }
  await symlink(mounted, link)
  const env = { APPIMAGE: '/home/ana/A.AppImage', APPDIR: link }
  expect(appImageOf(env, path.join(mounted, 'console'))).toBe('/home/ana/A.AppImage')
  expect(appImageOf(env, path.join(elsewhere, 'console'))).toBeUndefined()
  expect(
    appImageOf({ ...env, APPDIR: path.join(folder, 'gone') }, path.join(mounted, 'console')),
  ).toBeUndefined()
  expect(appImageOf({ APPIMAGE: env.APPIMAGE }, path.join(mounted, 'console'))).toBeUndefined()
})
