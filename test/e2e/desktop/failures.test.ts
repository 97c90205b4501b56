// Every failure of the desktop app must reach the user. The Electron double reports dialogs as events.
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { needs } from '../../setup/needs.ts'
import { DesktopApp } from './app.ts'

describe('failures of the desktop app (Electron double)', needs.chromium, () => {
  let home: string
  let app: DesktopApp
  beforeAll(() => buildDesktop())
  beforeEach(async () => {
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
  })
  afterEach(async () => {
    await app?.stop()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  const connectPage = () => app.page.getByRole('heading', { name: 'Connect to a cluster' }).waitFor()
  const shown = (message: string) =>
    expect.poll(() => app.dialogs).toContainEqual(expect.objectContaining({ message }))
  /** Resolves to the detail of the first `event` that follows the action. */
  async function after(action: () => unknown, event: string): Promise<unknown> {
    return (await Promise.all([app.told(event), action()]))[0]
  }

  it('shows why the desktop app cannot start if its connections file is unreadable', async () => {
    await mkdir(path.join(home, 'connections.json'))
    await expect(DesktopApp.start({ home })).rejects.toThrow(
      /Error box: Submarine Console failed to start: Cannot read \S+connections.json \(EISDIR\)/,
    )
  })

  it('reports a damaged connections file and an unhandled rejection, and keeps running', async () => {
    await writeFile(path.join(home, 'connections.json'), '{"version":')
    app = await DesktopApp.start({ home })
    await shown('Your saved connections are damaged. Add them again.')
    expect(await after(() => app.person('reject', 'no sdc_abc'), 'asked')).toMatchObject({
      detail: 'no sdc_[secret]',
    })
    expect(await readFile(path.join(home, 'desktop.log'), 'utf8')).toContain('An unexpected error occurred')
    await connectPage()
  })

  it('opens a window, and continues without a keyring that never answers', async () => {
    app = await DesktopApp.start({ home, early: true, env: { DOUBLE_KEYRING: 'hanging' } })
    await shown('Waiting for the system keyring…')
    app.person('answer', 'Continue without keyring')
    await connectPage()
  })

  it('offers to reload a page that failed to load or crashed, but not one whose load was cancelled', async () => {
    app = await DesktopApp.start({ home })
    app.person('fail loads', 'Aborted')
    await after(() => app.person('choose', 'Connections…'), 'load failed')
    expect(app.dialogs).toEqual([])

    app.person('fail loads', 'ConnectionReset')
    app.person('choose', 'Connections…')
    await shown('The page failed to load.')
    app.person('fail loads')
    app.person('answer', 'Reload')
    await connectPage()

    const devtools = await app.page.context().newCDPSession(app.page)
    devtools.send('Page.crash').catch(() => undefined)
    await shown('The page crashed.')
    app.person('answer', 'Close')
    await app.gone()
  })

  it('opens, downloads or visibly refuses each link that asks for a new tab', async () => {
    app = await DesktopApp.start({ home })
    const open = (url: string) => () => app.page.evaluate(`void window.open('${url}')`)
    const hub = 'https://huggingface.co/openai-community/gpt2'
    expect(await after(open(hub), 'asked')).toMatchObject({ detail: hub })
    expect(await after(() => app.person('answer', 'Open'), 'opened')).toBe(hub)
    expect(await after(open('/api/v2/openapi.json'), 'download')).toBe('app://console/api/v2/openapi.json')
    expect(await after(open('http://a.invalid/'), 'asked')).toMatchObject({
      message: 'The link was not opened.',
    })
  })

  it('restores the window only if it is minimized, so that a maximized one keeps its size', async () => {
    app = await DesktopApp.start({ home })
    const restored = app.told('restored').then(() => 'restored')
    const raise = () => after(() => app.person('second-instance'), 'shown').then(() => 'shown')
    expect(await Promise.race([restored, raise()])).toBe('shown')
    app.person('minimize')
    expect(await Promise.race([restored, raise()])).toBe('restored')
  })
})
