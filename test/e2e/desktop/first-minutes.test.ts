// The first minutes of a lab: bare hosts and the desktop app, a cluster of two, a third host that is repaired and added.
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import type { Locator, Page } from 'playwright'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildDesktop } from '../../../main/build.js'
import { findBundles } from '../../../onboarding/index.ts'
import { packageAgent } from '../../../resources/agent-package/package.ts'
import { type Lan, startLan } from '../../docker/lan.ts'
import { type BareHost, startHost } from '../../onboarding/host.ts'
import { allOf, needs } from '../../setup/needs.ts'
import { ExperimentPage } from '../pages/experiment.ts'
import { NodesPage } from '../pages/nodes.ts'
import { DesktopApp } from './app.ts'

const root = path.join(import.meta.dirname, '../../..')
/** Three agents start on one machine that others share. */
const patience = { timeout: 240_000 }

describe('from bare hosts to a cluster', allOf(needs.engine, needs.chromium), () => {
  let home: string
  let lan: Lan
  let hosts: BareHost[] = []
  let app: DesktopApp
  let page: Page

  beforeAll(async () => {
    const dist = path.join(root, 'dist')
    if ((await findBundles([dist])).size === 0) await packageAgent(dist, undefined, () => undefined)
    await buildDesktop()
    lan = await startLan(3)
    // The planted fault: the last one's engine is not started.
    const engine = (at: number) => (at === 2 ? 'installed' : 'running')
    hosts = await Promise.all(
      lan.hosts.map((on, at) => startHost({ on, name: `gpu-${at + 1}`, docker: engine(at) })),
    )
    home = await mkdtemp(path.join(os.tmpdir(), 'submarine-desktop-'))
    app = await DesktopApp.start({ home, env: { SSH_AUTH_SOCK: '' } })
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

  /** To the hosts' checks. */
  async function signInTo(some: BareHost[]): Promise<void> {
    await page.getByLabel('Servers').fill(some.map(({ target }) => target).join(' '))
    await page.getByText('Password', { exact: true }).click()
    await page.getByRole('textbox', { name: 'Password' }).fill(some[0]?.password ?? '')
    await button('Connect').click()
    for (const host of some) {
      await card(host).getByText(host.hostKey).waitFor()
      await button('Trust and continue', card(host)).click()
    }
  }

  it(
    'needs addresses, a password and a look at each fingerprint',
    { timeout: 600_000, retry: 0 },
    async () => {
      await page.getByRole('link', { name: 'Choose servers' }).click()
      await signInTo(hosts.slice(0, 2))
      await button('Install on 2 hosts').click(patience)

      const kept = button('Confirm password is saved')
      await kept.waitFor(patience)
      const password = (await page.locator('.password').innerText()).trim()
      expect(password).toMatch(/^[a-z2-9]{24}$/)
      // Whoever reloads the page finds it all as it stands.
      await page.reload()
      await page.locator('.password', { hasText: password }).waitFor()
      await kept.click()
      await button('Open console').click(patience)
    },
  )

  it('adds a host later, and repairs it first', { timeout: 600_000, retry: 0 }, async () => {
    const nodes = new NodesPage(page)
    await nodes.go('Nodes')
    await page.getByRole('link', { name: 'Add hosts' }).click()
    const [, , third] = hosts as [BareHost, BareHost, BareHost]
    await signInTo([third])
    await button('Fix automatically', card(third)).click(patience)
    await button('Install on 1 host').click(patience)
    await button('View nodes').click(patience)
    await expect
      .poll(() => nodes.states(), patience)
      .toEqual({ 'gpu-1': 'Ready', 'gpu-2': 'Ready', 'gpu-3': 'Ready' })
  })

  it('shows a first experiment to its chart, with no network but its own', { timeout: 600_000 }, async () => {
    const experiment = new ExperimentPage(page)
    await experiment.go('Overview')
    await button('Run demo').click()
    await page.waitForURL('**/experiments/*', patience)
    await expect.poll(() => experiment.state(), patience).toBe('Succeeded')
    const { last } = await experiment.chart('accuracy')
    expect(last).toBeGreaterThan(0.9)
  })
})
