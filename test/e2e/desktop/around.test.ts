// What the desktop app does beside its window. The desktop itself is the double's: it tells what it would show.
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

describe('around its window, in a double of Electron, the desktop app', needs.chromium, () => {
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

  async function signedIn(env: NodeJS.ProcessEnv = {}): Promise<void> {
    app = await DesktopApp.start({ home, env })
    await connect(app.page, `127.0.0.1:${lab.agents[0]?.tls}`, await authorityOf(lab))
    await new LoginPage(app.page).logIn('admin', password)
    await new Shell(app.page).settled()
  }

  it('keeps the sign-in where a key ring protects it', async () => {
    const env = { DOUBLE_KEYRING: 'gnome_libsecret' }
    await signedIn(env)
    await app.stop()
    app = await DesktopApp.start({ home, env })
    await new Shell(app.page).settled()
  })

  it('says so where nothing does, and keeps it under a passphrase', async () => {
    await signedIn()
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

  it('tells that one’s experiment ended, and shows it when that is clicked', async () => {
    await signedIn()
    app.person('look away')
    const told = app.told('notification')
    const { id } = await lab.submit({ name: 'short', command: 'true', resources: 'cpu=0.1, memory=64Mi' })
    expect(await told).toMatchObject({ title: 'short succeeded' })
    app.person('click')
    await app.page.waitForURL(`**/experiments/${id}`)
    await new Shell(app.page).settled('short')
  })

  it('shows its window when it is started a second time', async () => {
    await signedIn()
    const shown = app.told('shown')
    app.person('second-instance')
    await shown
  })

  it('goes on in the tray when its window is closed, until it is told to quit; without a tray it ends', async () => {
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

  it('asks before it ends what is under way in its page, and stays in the tray after all where one stays', async () => {
    app = await DesktopApp.start({ home, env: { XDG_CURRENT_DESKTOP: 'KDE' } })
    const { page } = app
    // Only a page that somebody has used may ask to stay.
    await page.getByRole('heading', { name: 'Connect to a cluster' }).click()
    await page.evaluate("addEventListener('beforeunload', (event) => event.preventDefault())")
    const tries = async (choice: string, answer: string) => {
      const asked = app.told('asked')
      // Chromium has its own question open until then, and takes no other.
      const stays = answer === 'Stay' ? app.told('stays') : undefined
      app.person('decide', answer)
      app.person('choose', choice)
      expect(await asked).toMatchObject({ message: 'Leave this page?' })
      await stays
    }
    await tries('Connections…', 'Stay')
    await tries('Quit', 'Stay')
    const hidden = app.told('hidden')
    app.person('close')
    await hidden
    await tries('Quit', 'Leave')
    await app.gone()
  })

  it('saves diagnostics without a secret, and tells in the tray how it stands to the cluster', async () => {
    const tray = signedIn()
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
