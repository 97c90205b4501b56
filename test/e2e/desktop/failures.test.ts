// Every failure of the desktop app must reach the user. A test cannot read a native dialog, so it reads the log.
import { once } from 'node:events'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { needs } from '../../setup/needs.ts'
import { DesktopApp, launch } from './app.ts'
import { Display, terminate } from './display.ts'

describe('failures of the desktop app', needs.electron, () => {
  let home: string
  let display: Display
  let app: DesktopApp
  beforeAll(() => buildDesktop())
  beforeEach(async () => {
    display = await Display.start()
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
  })
  afterEach(async () => {
    await app?.stop()
    await display?.stop()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  const connectPage = () => app.page.getByRole('heading', { name: 'Connect to a cluster' }).waitFor()
  const read = (name: string) => readFile(path.join(home, name), 'utf8').catch(() => '')
  async function dismiss(message: string): Promise<void> {
    await expect.poll(() => read('desktop.log')).toContain(message)
    await display.answer('Escape')
  }

  it('shows why the desktop app cannot start if its connections file is unreadable', async () => {
    await mkdir(path.join(home, 'connections.json'))
    const child = launch({ home, display })
    onTestFinished(() => terminate(child))
    const ended = Promise.all([text(child.stderr as NodeJS.ReadableStream), once(child, 'exit')])
    await display.answer('Return')
    expect(await ended).toEqual([
      expect.stringMatching(/Cannot read \S+connections.json \(EISDIR\)/),
      [1, null],
    ])
  })

  it('reports a damaged connections file, and keeps running', async () => {
    await writeFile(path.join(home, 'connections.json'), '{"version":')
    app = await DesktopApp.start({ home, display })
    await dismiss('Your saved connections are damaged. Add them again.')
    await connectPage()
  })

  it('offers to reload or close a page that crashed', async () => {
    app = await DesktopApp.start({ home, display })
    const crash = async () => {
      const devtools = await app.page.context().newCDPSession(app.page)
      devtools.send('Page.crash').catch(() => undefined)
      await display.dialog()
    }
    await crash()
    await app.detach()
    await display.answer('Return')
    await app.attach()
    await connectPage()
    await crash()
    await dismiss('The page crashed.')
    await app.gone()
  })

  it('opens a link in the browser only after a confirmation, and visibly refuses an unencrypted one', async () => {
    await writeFile(path.join(home, 'xdg-open'), '#!/bin/sh\necho "$1" >>~/opened\n', { mode: 0o755 })
    app = await DesktopApp.start({ home, display, env: { PATH: `${home}:${process.env['PATH']}` } })
    const open = (url: string) => app.page.evaluate(`void window.open('${url}')`)
    await open('https://a.invalid/refused')
    await display.answer('Return')
    await open('http://a.invalid/')
    await dismiss('The link was not opened.')
    await open('https://a.invalid/confirmed')
    await display.answer('Right', 'Return')
    await expect.poll(() => read('opened')).toBe('https://a.invalid/confirmed\n')
  })
})
