// "Try it on this computer": the app starts a whole cluster, shows it, and ends it.
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { needs } from '../../setup/needs.ts'
import { Shell } from '../pages/shell.ts'
import { DesktopApp } from './app.ts'
import { Display } from './display.ts'

describe('a local cluster in the desktop app', needs.electron, () => {
  let home: string
  let display: Display
  let app: DesktopApp
  beforeAll(async () => {
    await buildDesktop()
    display = await Display.start({ notifications: true })
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
  })
  afterAll(async () => {
    await app?.stop()
    await display?.stop()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  it("the desktop app starts, logs in to, stops and reopens a cluster on the user's own computer", async () => {
    app = await DesktopApp.start({ home, display })
    const { page } = app
    const shell = new Shell(page)
    const start = async () => {
      await page.getByRole('button', { name: 'Start', exact: true }).click()
      await shell.foot.waitFor({ timeout: 300_000 })
      await shell.settled()
    }
    await start()
    await app.minimize()
    const { id } = await page.evaluate<{ id: string }>(`fetch('/api/v2/experiments', {
      method: 'POST', headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ name: 'first', command: 'true', resources: 'cpu=0.1, memory=64Mi' }),
    }).then((response) => response.json())`)
    await expect.poll(() => display.notifications, { timeout: 60_000 }).toContain('first succeeded')
    await display.run('dunstctl', 'action')
    await page.waitForURL(`**/experiments/${id}`)
    const origin = await page.evaluate(
      "desktop['local.state']({}).then(({ value }) => value.step.match(/http:[^ ]+/)[0])",
    )
    await page.goto('app://console/connect')
    await page.getByRole('button', { name: 'Stop cluster' }).click()
    await page.getByRole('button', { name: 'Start', exact: true }).waitFor()
    await expect(fetch(`${String(origin)}/livez`)).rejects.toThrow()
    // Opening it from the connection list restarts it with its data.
    await page.getByRole('button', { name: 'Open this-computer' }).click()
    await shell.foot.waitFor({ timeout: 300_000 })
    await shell.settled()
    expect(await page.evaluate(`fetch('/api/v2/experiments/${id}').then(({ status }) => status)`)).toBe(200)
  }, 700_000)
})
