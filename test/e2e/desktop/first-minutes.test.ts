// Creates a cluster from two bare hosts in the desktop app, then repairs and adds a third host.
import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import type { Locator, Page } from 'playwright'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { cloneKeyFile } from '../../../resources/agent-package/package.ts'
import { type Lan, startLan } from '../../docker/lan.ts'
import { type BareHost, startHost } from '../../onboarding/host.ts'
import { allOf, needs } from '../../setup/needs.ts'
import { ExperimentPage } from '../pages/experiment.ts'
import { NodesPage } from '../pages/nodes.ts'
import { DesktopApp } from './app.ts'

const root = path.join(import.meta.dirname, '../../..')
/** Three agents start on one shared machine, which can be slow. */
const longWait = { timeout: 240_000 }

describe('cluster setup on bare hosts', allOf(needs.engine, needs.electron), () => {
  let home: string
  let lan: Lan
  let hosts: BareHost[] = []
  let app: DesktopApp
  let page: Page

  beforeAll(async () => {
    await buildDesktop()
    // The app's user cannot write to the clone, so its build must find the archive up to date.
    const build = ['resources/agent-package/main.ts', '--update', `--arch=${process.arch}`]
    await promisify(execFile)(process.execPath, build, { cwd: root })
    lan = await startLan(3)
    // Docker is deliberately not running on the last host.
    const engine = (at: number) => (at === 2 ? 'installed' : 'running')
    hosts = await Promise.all(
      lan.hosts.map((on, at) => startHost({ on, name: `gpu-${at + 1}`, docker: engine(at) })),
    )
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
    app = await DesktopApp.start({ home, reads: [path.dirname(cloneKeyFile)], env: { SSH_AUTH_SOCK: '' } })
    page = app.page
    await page.setViewportSize({ width: 1360, height: 880 })
  }, 600_000)
  afterAll(async () => {
    await app?.stop()
    await Promise.all(hosts.map((host) => host.close()))
    await lan?.stop()
    if (home) await rm(home, { recursive: true, force: true, maxRetries: 10 })
  })

  const button = (name: string, at: Page | Locator = page) => at.getByRole('button', { name })
  const card = ({ target }: BareHost) => page.getByRole('region', { name: target })

  /** Connects to the hosts and trusts their keys, which starts the host checks. */
  async function logInTo(targets: BareHost[]): Promise<void> {
    await page.getByLabel('Addresses').fill(targets.map(({ target }) => target).join(' '))
    await page.getByText('Password', { exact: true }).click()
    await page.getByRole('textbox', { name: 'Password' }).fill(targets[0]?.password ?? '')
    await button('Connect').click()
    for (const host of targets) {
      await card(host).getByText(host.hostKey).waitFor()
      await button('Trust and continue', card(host)).click()
    }
  }

  it(
    'the desktop app creates a cluster from host addresses, an SSH password and confirmed host keys',
    { timeout: 600_000, retry: 0 },
    async () => {
      await page.getByRole('link', { name: 'Choose nodes' }).click()
      await logInTo(hosts.slice(0, 2))
      await button('Install on 2 hosts').click(longWait)

      const confirmButton = button('Confirm password is saved')
      await confirmButton.waitFor(longWait)
      const password = (await page.locator('.password').innerText()).trim()
      expect(password).toMatch(/^[a-z2-9]{24}$/)
      // The setup state survives a reload.
      await page.reload()
      await page.locator('.password', { hasText: password }).waitFor()
      await confirmButton.click()
      await button('Open console').click(longWait)
    },
  )

  it(
    "the desktop app fixes a new host's setup problems and adds the host to the cluster",
    { timeout: 600_000, retry: 0 },
    async () => {
      const nodes = new NodesPage(page)
      await nodes.go('Nodes')
      await page.getByRole('link', { name: 'Add nodes' }).click()
      const [, , third] = hosts as [BareHost, BareHost, BareHost]
      await logInTo([third])
      await button('Fix automatically', card(third)).click(longWait)
      await button('Install on 1 host').click(longWait)
      await button('View nodes').click(longWait)
      await expect
        .poll(() => nodes.states(), longWait)
        .toEqual({ 'gpu-1': 'Ready', 'gpu-2': 'Ready', 'gpu-3': 'Ready' })
    },
  )

  it(
    'the desktop app runs the demo and shows its chart without internet access',
    { timeout: 600_000 },
    async () => {
      const experiment = new ExperimentPage(page)
      await experiment.go('Overview')
      await button('Run demo').click()
      await page.waitForURL('**/experiments/*', longWait)
      await expect.poll(() => experiment.state(), longWait).toBe('Succeeded')
      const { last } = await experiment.chart('accuracy')
      expect(last).toBeGreaterThan(0.9)
    },
  )
})
