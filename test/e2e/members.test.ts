import type { Browser } from 'playwright'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { Lab, password } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'
import { ExperimentsPage } from './pages/experiments.ts'

const raftTerms = /\b(raft|leader|voter|learner|quorum|majority|term \d)/i
const soon = { timeout: 20_000 }

describe('the console of a member', needs.chromium, () => {
  let lab: Lab
  let browser: Browser
  let memberToken: string
  beforeAll(async () => {
    lab = await Lab.start({ agents: 3 })
    browser = await launch()
    await lab.client().call('users.create', { body: { name: 'ana', password } })
    memberToken = (await lab.client().call('login.create', { body: { user: 'ana', password } })).token
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })

  async function open(token: string) {
    const visit = await Visit.open(
      browser,
      lab.agents.find(({ running }) => running)!,
      { token },
    )
    onTestFinished(() => visit.close())
    return { visit, page: visit.page, shell: new ExperimentsPage(visit.page) }
  }

  it("the web console shows a failed job's details and does not count it as a cluster warning", async () => {
    const { visit, page, shell } = await open(memberToken)
    await visit.goto('/experiments')
    await shell.main.getByText('No experiments').waitFor()
    await visit.goto('/experiments/new')
    await shell.unfold()
    for (const [name, text] of Object.entries({
      Name: 'typo',
      Project: 'vision',
      Command: 'pyhton train.py',
      CPU: '0.1',
      Memory: '64Mi',
    }))
      await shell.main.getByLabel(name, { exact: true }).fill(text)
    await shell.main.getByRole('button', { name: /^Submit/ }).click()
    const summary = page.getByRole('region', { name: 'Summary' })
    expect(await summary.innerText()).toMatch(/pyhton train\.py.*vision.*64(\.0)? MiB/s)

    await shell.go('Experiments')
    await expect
      .poll(() => shell.main.locator('tbody').innerText(), soon)
      .toMatch(/pyhton train\.py.*pyhton: (command )?not found/s)
    await shell.go('Overview')
    expect(await page.getByRole('region', { name: 'Cluster health' }).innerText()).not.toContain('typo')
    // The only warning is that tasks run without isolation.
    await shell.foot.getByRole('link', { name: '1 warning' }).waitFor()
    await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Results' }).waitFor()
    expect(await page.getByRole('link', { name: 'Secrets' }).count()).toBe(0)
    await shell.account()
    await page.getByRole('link', { name: 'Secrets' }).waitFor()
    expect(visit.faults).toEqual([])
  })

  it('the web console hides Raft terminology from non-admin users, even during an outage', async () => {
    await (await lab.leader()).kill()
    await lab.leader()
    const admin = await open(lab.token)
    const member = await open(memberToken)
    for (const path of ['/', '/nodes', '/nodes/host-2', '/events', '/settings']) {
      await member.visit.goto(path)
      await admin.visit.goto(path)
      await expect.poll(() => admin.shell.main.innerText(), soon).toMatch(raftTerms)
      await member.shell.settled()
      expect(await member.page.locator('body').innerHTML(), path).not.toMatch(raftTerms)
    }
    await member.shell.foot.getByText('Degraded').waitFor()

    await lab.agents.findLast(({ running }) => running)!.kill()
    await member.shell.go('Overview')
    await member.shell.banner.getByText('The cluster is unavailable.').waitFor()
    expect(await member.page.locator('body').innerHTML()).not.toMatch(raftTerms)
  })
})
