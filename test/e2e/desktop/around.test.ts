// Tests the app with the desktop around it: the keyring, the window manager, menus and notifications.
import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { Lab, password } from '../../cluster/lab.ts'
import { needs } from '../../setup/needs.ts'
import { Shell } from '../pages/shell.ts'
import { LoginPage } from '../pages/login.ts'
import { DesktopApp, launch } from './app.ts'
import { Display, type DisplayOptions } from './display.ts'
import { authorityOf, connect } from './journeys.ts'

describe('desktop integration', needs.electron, () => {
  let lab: Lab
  let home: string
  let display: Display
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
    await display?.stop()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  async function start(options: DisplayOptions = {}, env: NodeJS.ProcessEnv = {}): Promise<void> {
    display = await Display.start(options)
    app = await DesktopApp.start({ home, display, env })
  }
  const startAgain = () => once(launch({ home, display }), 'exit')
  const windowState = async () => {
    const [window] = await display.windows()
    return window && display.run('xprop', '-id', window.id, '_NET_WM_STATE')
  }

  async function startAndLogIn(options?: DisplayOptions): Promise<void> {
    await start(options)
    await connect(app.page, `127.0.0.1:${lab.agents[0]?.tls}`, await authorityOf(lab))
    await new LoginPage(app.page).logIn('admin', password)
    await new Shell(app.page).settled()
  }

  it('the desktop app retains the login across a restart when a keyring is available', async () => {
    await startAndLogIn({ keyring: true })
    await app.stop()
    expect(await readFile(path.join(home, 'logins.json'), 'utf8')).toContain('"by":"keyring"')
    app = await DesktopApp.start({ home, display })
    await new Shell(app.page).settled()
  })

  it('the desktop app encrypts its saved logins with a passphrase when the OS has no keyring', async () => {
    await startAndLogIn()
    const { page } = app
    await page.goto('app://console/connect')
    await page.getByText('This computer has no keyring').waitFor()
    await page.getByLabel('Passphrase').fill('correct horse')
    await page.getByRole('button', { name: 'Save logins' }).click()
    await page.getByText('encrypted with your passphrase').waitFor()
    await app.stop()

    app = await DesktopApp.start({ home, display })
    await app.page.getByLabel('Passphrase').fill('another horse')
    await app.page.getByRole('button', { name: 'Unlock' }).click()
    await app.page.getByText('Incorrect passphrase.').waitFor()
    await app.page.getByLabel('Passphrase').fill('correct horse')
    await app.page.getByRole('button', { name: 'Unlock' }).click()
    await new Shell(app.page).settled()
  })

  it('the desktop app shows a notification that opens the finished experiment when clicked', async () => {
    await startAndLogIn({ notifications: true })
    await app.minimize()
    const { id } = await lab.submit({ name: 'short', command: 'true', resources: 'cpu=0.1, memory=64Mi' })
    await expect.poll(() => display.notifications).toEqual(['short succeeded'])
    await display.run('dunstctl', 'action')
    await app.page.waitForURL(`**/experiments/${id}`)
    await new Shell(app.page).settled('short')
  })

  it('shows the existing window at a second start of the desktop app, and keeps it maximized', async () => {
    await start()
    await display.run(
      'xdotool',
      'getactivewindow',
      'mousemove',
      '--window',
      '%1',
      '--',
      '300',
      '-10',
      'click',
      '--repeat',
      '2',
      '1',
    )
    await expect.poll(windowState).toContain('MAXIMIZED')
    expect(await startAgain()).toEqual([0, null])
    await app.minimize()
    await expect.poll(windowState).toContain('HIDDEN')
    await startAgain()
    await expect.poll(windowState).not.toContain('HIDDEN')
    expect(await windowState()).toContain('MAXIMIZED')
  })

  it('the desktop app stays in the system tray when its window closes, or exits if there is no tray', async () => {
    await start({ notifications: true }, { XDG_CURRENT_DESKTOP: 'XFCE' })
    await display.closeWindow()
    await expect.poll(() => display.windows()).toEqual([])
    await expect.poll(() => display.notifications).toEqual(['Submarine is still running in the tray'])
    await startAgain()
    await expect.poll(() => display.windows()).toHaveLength(1)
    await app.stop()

    app = await DesktopApp.start({ home, display })
    await display.closeWindow()
    await app.gone()
  })

  it('the desktop app asks for confirmation before it quits with unfinished work', async () => {
    await start()
    // Chromium shows a beforeunload prompt only after a user interaction.
    await app.page.getByRole('heading', { name: 'Connect to a cluster' }).click()
    await app.page.evaluate("addEventListener('beforeunload', (event) => event.preventDefault())")
    await display.press('ctrl+q')
    await display.answer('Escape')
    await app.page.getByRole('heading', { name: 'Connect to a cluster' }).click()
    await display.press('ctrl+q')
    await display.answer('Right', 'Return')
    await app.gone()
  })

  it("the desktop app's menu saves diagnostics without secrets, with the connection's states", async () => {
    await startAndLogIn()
    const file = path.join(home, 'diagnostics.txt')
    // The Help menu has no shortcut.
    await display.run('xdotool', ...'getactivewindow mousemove --window %1 223 12 click 1'.split(' '))
    await display.press('Down', 'Return')
    await display.saveAs(file)
    const text = (name = file) => readFile(name, 'utf8').catch(() => '')
    await expect.poll(() => text()).toMatch(/lab: connected/)
    expect(await text()).toMatch(/127\.0\.0\.1:\d+: version \d/)
    expect(await text()).not.toMatch(/sdc_\w/)
    expect(await text()).not.toContain(password)
    await lab.agents[0]?.kill()
    await expect.poll(() => text(path.join(home, 'desktop.log'))).toContain('lab: unreachable')
    await lab.agents[0]?.start()
  })
})
