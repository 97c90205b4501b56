// What stands before there is a cluster is for everybody, too: connecting, and the way of a host to its checks.
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { type SshServer, startSshServer } from '../../../onboarding/testing/ssh-server.ts'
import { allOf, needs } from '../../setup/needs.ts'
import { axeInThemes, press, tooWide, write } from '../accessible.ts'
import { DesktopApp } from './app.ts'

describe('without a cluster, the desktop app', allOf(needs.chromium, needs.root), () => {
  let home: string
  let app: DesktopApp
  let host: SshServer
  beforeAll(async () => {
    await buildDesktop()
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
    host = await startSshServer()
    app = await DesktopApp.start({ home, env: { SSH_AUTH_SOCK: '', HOME: home } })
  })
  afterAll(async () => {
    await app?.stop()
    await host?.close()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  /** In all themes, on a small screen, and at twice the size. */
  async function faultsOf(where: string): Promise<string[]> {
    const { page } = app
    const faults = await axeInThemes(page, where)
    for (const [width, height] of [
      [1024, 768],
      [640, 400],
    ] as const) {
      await page.setViewportSize({ width, height })
      faults.push(...(await tooWide(page)).map((what) => `${where}: ${what} is wider than ${width}`))
    }
    await page.setViewportSize({ width: 1280, height: 800 })
    return faults
  }

  it(
    'leads to the checks of a host by the keyboard alone, with no fault that axe knows',
    { retry: 0 },
    async () => {
      const { page } = app
      await page.getByRole('heading', { name: 'Choose a cluster' }).waitFor()
      const faults = await faultsOf('connect')
      await press(page, 'Enter', page.getByRole('link', { name: 'Choose servers' }))
      await write(page, page.getByLabel('Servers'), host.target)
      faults.push(...(await faultsOf('create')))
      // From the first way to sign in, which the next key leads to, to the last.
      await page.keyboard.press('Tab')
      await page.keyboard.press('ArrowLeft')
      await write(page, page.getByRole('textbox', { name: 'Password' }), host.password)
      await page.keyboard.press('Enter')
      const card = page.getByRole('region', { name: host.target })
      const same = card.getByRole('button', { name: 'Trust and continue' })
      await same.waitFor()
      faults.push(...(await faultsOf('fingerprint')))
      await press(page, 'Enter', same, 'Shift+Tab')
      // A busy machine takes its time to look at itself.
      await card.getByText(/Ready to install|Checks failed/).waitFor({ timeout: 90_000 })
      faults.push(...(await faultsOf('checks')))
      await press(page, 'Enter', card.getByRole('button', { name: /^Remove .* from the list$/ }), 'Shift+Tab')
      await card.waitFor({ state: 'detached' })
      expect(faults).toEqual([])
    },
  )
})
