// Checks the accessibility of the pages for connecting to a cluster and for setting up hosts.
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { type SshServer, startSshServer } from '../../../onboarding/testing/ssh-server.ts'
import { allOf, needs } from '../../setup/needs.ts'
import { axeInThemes, press, tooWide, write } from '../accessible.ts'
import { DesktopApp } from './app.ts'

describe('accessibility of the desktop setup pages', allOf(needs.electron, needs.root), () => {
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

  /** Returns the accessibility faults in all themes, on a small screen and at double zoom. */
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

  it('the cluster setup pages work with only the keyboard and pass axe checks', { retry: 0 }, async () => {
    const { page } = app
    await page.getByRole('heading', { name: 'Choose a cluster' }).waitFor()
    const faults = await faultsOf('connect')
    await press(page, 'Enter', page.getByRole('link', { name: 'Choose nodes' }))
    await write(page, page.getByLabel('Addresses'), host.target)
    faults.push(...(await faultsOf('create')))
    // Tab focuses the first authentication method, and ArrowLeft wraps around to the last.
    await page.keyboard.press('Tab')
    await page.keyboard.press('ArrowLeft')
    await write(page, page.getByRole('textbox', { name: 'Password' }), host.password)
    await page.keyboard.press('Enter')
    const card = page.getByRole('region', { name: host.target })
    const trustButton = card.getByRole('button', { name: 'Trust and continue' })
    await trustButton.waitFor()
    faults.push(...(await faultsOf('fingerprint')))
    await press(page, 'Enter', trustButton, 'Shift+Tab')
    // The host checks are slow on a busy machine.
    await card.getByText(/Ready to install|Checks failed/).waitFor({ timeout: 90_000 })
    faults.push(...(await faultsOf('checks')))
    await press(page, 'Enter', card.getByRole('button', { name: /^Remove .* from the list$/ }), 'Shift+Tab')
    await card.waitFor({ state: 'detached' })
    expect(faults).toEqual([])
  })
})
