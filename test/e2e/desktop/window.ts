// Menus, find, history and the window's size, with real keys and clicks. The tests share one app.
import { mkdtemp, rm } from 'node:fs/promises'
import type { Locator } from 'playwright'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { Lab, password } from '../../cluster/lab.ts'
import { LoginPage } from '../pages/login.ts'
import { Shell } from '../pages/shell.ts'
import { type AppOptions, DesktopApp } from './app.ts'
import { Display } from './display.ts'
import { authorityOf, connect } from './journeys.ts'

const slow = { timeout: 30_000 }

export const readClipboard = (display: Display): Promise<string> =>
  display.run('xclip', '-o', '-selection', 'clipboard').catch(() => '')

/** Clicks an element with the real pointer. Button 1 is the left one, and 3 the right one. */
export async function click(display: Display, target: Locator, button: 1 | 3): Promise<void> {
  const { x = 0, y = 0, width = 0, height = 0 } = (await target.boundingBox()) ?? {}
  const menuBar = await target.page().evaluate<number>('outerHeight - innerHeight')
  const at = [x + width / 2, menuBar + y + height / 2].map((value) => String(Math.round(value)))
  await display.run(
    'xdotool',
    'getactivewindow',
    'mousemove',
    '--window',
    '%1',
    ...at,
    'click',
    String(button),
  )
}

export function windowJourneys(options: Omit<AppOptions, 'home'> = {}): void {
  let lab: Lab
  let home: string
  let display: Display
  let app: DesktopApp
  const origin = () => `https://127.0.0.1:${lab.agents[0]?.tls}`

  beforeAll(async () => {
    lab = await Lab.start({ agents: 1 })
    home = await mkdtemp('/tmp/desktop-')
    display = await Display.start()
    app = await DesktopApp.start({ home, display, ...options })
    await connect(app.page, `${origin()}/experiments?state=Running#top`, await authorityOf(lab))
    await new LoginPage(app.page).logIn('admin', password)
    await new Shell(app.page).settled()
  }, 180_000)
  afterAll(async () => {
    await app?.stop()
    await display?.stop()
    await lab?.stop()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  it("copies a link from the context menu, with the cluster's address", async () => {
    const visible = () => display.run('xdotool', 'search', '--onlyvisible', '--name', '')
    const before = await visible()
    await click(display, app.page.getByRole('link', { name: 'Nodes', exact: true }).first(), 3)
    await expect.poll(visible, slow).not.toBe(before)
    await display.press('Down', 'Down', 'Return')
    await expect.poll(() => readClipboard(display), slow).toBe(`${origin()}/nodes`)
  })

  it('goes back and forward by one page for each key or mouse button', async () => {
    const at = (page: string) => expect.poll(() => app.page.url(), slow).toBe(`app://console/${page}`)
    for (const page of ['Experiments', 'Notebooks', 'Nodes']) await new Shell(app.page).go(page)
    await display.run('xdotool', 'click', '8')
    await at('notebooks')
    await display.press('alt+Left')
    await at('experiments')
    await display.run('xdotool', 'click', '9')
    await at('notebooks')
    await display.press('alt+Right')
    await at('nodes')
  })

  it('finds text while the user types, and does not count its own field', async () => {
    await app.page.evaluate("document.querySelector('main').append('quokka, quokka and quokka')")
    const [bar] = await Promise.all([app.page.context().waitForEvent('page'), display.press('ctrl+f')])
    await bar.getByLabel('Find…').click()
    await display.type('quokka')
    await bar.getByText('1/3').waitFor()
    await display.press('Return')
    await bar.getByText('2/3').waitFor()
    await Promise.all([bar.waitForEvent('close'), display.press('Escape')])
  })

  it("tests this computer's ports in Doctor", async () => {
    await app.page.goto('app://console/doctor')
    await app.page.getByRole('button', { name: 'Run checks' }).click()
    await app.page.getByText('are open to this computer').waitFor()
  })

  it('restores the size and position of its window', async () => {
    const bounds = () => app.page.evaluate('[screenX, screenY, outerWidth, outerHeight]')
    await display.run(
      'xdotool',
      'getactivewindow',
      'windowsize',
      '--sync',
      '900',
      '600',
      'windowmove',
      '100',
      '120',
    )
    await expect.poll(bounds, slow).toEqual([100, 120, 900, 600])
    await app.stop()
    app = await DesktopApp.start({ home, display, ...options })
    await expect.poll(bounds, slow).toEqual([100, 120, 900, 600])
  })
}
