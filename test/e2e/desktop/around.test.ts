// Tests the keyring, tray, menus and notifications. The Electron double reports them as events.
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { Lab, password } from '../../cluster/lab.ts'
import { needs } from '../../setup/needs.ts'
import { Shell } from '../pages/shell.ts'
import { LoginPage } from '../pages/login.ts'
import { DesktopApp } from './app.ts'
import { authorityOf, connect } from './journeys.ts'

describe('desktop integration (Electron double)', needs.chromium, () => {
  let lab: Lab
  let home: string
  let app: DesktopApp

  beforeAll(async () => {
    await buildDesktop()
    lab = await Lab.start({ agents: 1 })
  })
  afterAll(() => lab?.stop())
  beforeEach(async () => {
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
  })
  afterEach(async () => {
    await app?.stop()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  async function startAndLogIn(env: NodeJS.ProcessEnv = {}): Promise<void> {
    app = await DesktopApp.start({ home, env })
    await connect(app.page, `127.0.0.1:${lab.agents[0]?.tls}`, await authorityOf(lab))
    await new LoginPage(app.page).logIn('admin', password)
    await new Shell(app.page).settled()
  }

  it('the desktop app retains the login across a restart when a keyring is available', async () => {
    const env = { DOUBLE_KEYRING: 'gnome_libsecret' }
    await startAndLogIn(env)
    await app.stop()
    app = await DesktopApp.start({ home, env })
    await new Shell(app.page).settled()
  })

  it('the desktop app encrypts its saved logins with a passphrase when the OS has no keyring', async () => {
    await startAndLogIn()
    app.person('choose', 'Connections…')
    const { page } = app
    await page.getByText('This computer has no keyring').waitFor()
    await page.getByLabel('Passphrase').fill('correct horse')
    await page.getByRole('button', { name: 'Save logins' }).click()
    await page.getByText('encrypted with your passphrase').waitFor()
    await app.stop()

    app = await DesktopApp.start({ home })
    await app.page.getByLabel('Passphrase').fill('another horse')
    await app.page.getByRole('button', { name: 'Unlock' }).click()
    await app.page.getByText('Incorrect passphrase.').waitFor()
    await app.page.getByLabel('Passphrase').fill('correct horse')
    await app.page.getByRole('button', { name: 'Unlock' }).click()
    await new Shell(app.page).settled()
  })

  it('the desktop app shows a notification that opens the finished experiment when clicked', async () => {
    await startAndLogIn()
    app.person('look away')
    const notification = app.told('notification')
    const { id } = await lab.submit({ name: 'short', command: 'true', resources: 'cpu=0.1, memory=64Mi' })
    expect(await notification).toMatchObject({ title: 'short succeeded' })
    app.person('click')
    await app.page.waitForURL(`**/experiments/${id}`)
    await new Shell(app.page).settled('short')
  })

  it('shows the existing window when the desktop app is started a second time', async () => {
    await startAndLogIn()
    const shown = app.told('shown')
    app.person('second-instance')
    await shown
  })

  it('the desktop app stays in the system tray when its window closes, or exits if there is no tray', async () => {
    app = await DesktopApp.start({ home, env: { XDG_CURRENT_DESKTOP: 'KDE' } })
    const [hidden, notice] = [app.told('hidden'), app.told('notification')]
    app.person('close')
    await hidden
    expect(await notice).toMatchObject({ title: 'Submarine is still running in the tray' })
    const shown = app.told('shown')
    app.person('choose', 'Open console')
    await shown
    app.person('choose', 'Quit')
    await app.gone()

    app = await DesktopApp.start({ home, env: { XDG_CURRENT_DESKTOP: 'GNOME' } })
    app.person('close')
    await app.gone()
  })

  it('the desktop app asks for confirmation before leaving a page with unfinished work', async () => {
    app = await DesktopApp.start({ home, env: { XDG_CURRENT_DESKTOP: 'KDE' } })
    const { page } = app
    // Chromium shows a beforeunload prompt only after a user interaction.
    await page.getByRole('heading', { name: 'Connect to a cluster' }).click()
    await page.evaluate("addEventListener('beforeunload', (event) => event.preventDefault())")
    const chooseAndAnswer = async (choice: string, answer: string) => {
      const prompt = app.told('asked')
      // Chromium's own prompt stays open until this event, and blocks further prompts.
      const stays = answer === 'Stay' ? app.told('stays') : undefined
      app.person('decide', answer)
      app.person('choose', choice)
      expect(await prompt).toMatchObject({ message: 'Leave this page?' })
      await stays
    }
    await chooseAndAnswer('Connections…', 'Stay')
    await chooseAndAnswer('Quit', 'Stay')
    const hidden = app.told('hidden')
    app.person('close')
    await hidden
    await chooseAndAnswer('Quit', 'Leave')
    await app.gone()
  })

  it('the desktop app saves diagnostics without secrets, and shows the connection state in the tray', async () => {
    const tray = startAndLogIn()
    await tray
    const file = path.join(home, 'diagnostics.txt')
    app.person('choose', 'Save diagnostics…')
    app.person('answer', file)
    const text = () => readFile(file, 'utf8').catch(() => '')
    await expect.poll(text).toMatch(/lab: connected/)
    expect(await text()).toMatch(/127\.0\.0\.1:\d+: version \d/)
    expect(await text()).not.toMatch(/sdc_\w/)
    expect(await text()).not.toContain(password)
    const lost = app.told('tray')
    await lab.agents[0]?.kill()
    expect(await lost).toBe('lab: unreachable')
    await lab.agents[0]?.start()
  })
})
