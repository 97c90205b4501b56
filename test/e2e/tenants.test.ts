// Checks in two browsers that one user cannot access another user's private experiment.
import type { Browser } from 'playwright'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'

describe('attack: console isolation between users', needs.chromium, () => {
  let lab: Lab
  let browser: Browser
  beforeAll(async () => {
    lab = await Lab.start({ agents: 2 })
    browser = await launch()
  })
  afterAll(async () => {
    await browser?.close()
    await lab?.stop()
  })

  it("hides the name, logs, files, metrics and events of another user's private experiment", async () => {
    const tokens = await Promise.all(
      ['ana', 'ben'].map(async (user) => {
        await lab.client().call('users.create', { body: { name: user, password: `${user}'s password` } })
        const body = { user, password: `${user}'s password` }
        return (await lab.client().call('login.create', { body })).token
      }),
    )
    const [anaToken = '', benToken = ''] = tokens
    const command = 'echo moonshot-line; echo moonshot-file > "$SUBMARINE_OUTPUT/moonshot.txt"'
    const created = await fetch(`${lab.agents[0]?.url}/api/v2/experiments`, {
      method: 'POST',
      headers: { authorization: `Bearer ${anaToken}`, 'content-type': 'application/json' },
      body: JSON.stringify({ name: 'moonshot', command, resources: 'cpu=0.1, memory=64Mi' }),
    })
    const { id } = (await created.json()) as { id: string }
    await lab.ended(id)
    const { items } = await lab
      .client()
      .call('experiments.artifacts', { params: { experiment: id }, query: {} })
    const task = items[0]?.task ?? ''

    const ana = await Visit.open(browser, lab.agents[0]?.url ?? '', { token: anaToken })
    await ana.goto(`/experiments/${id}?tab=log`)
    await ana.page.getByText('moonshot-line').first().waitFor()

    // Ben uses another agent. His browser logs every 404, so its faults are not checked.
    const ben = await Visit.open(browser, lab.agents[1]?.url ?? '', { token: benToken })
    for (const tab of ['', '?tab=log', '?tab=artifacts', '?tab=events', '?tab=spec']) {
      await ben.goto(`/experiments/${id}${tab}`)
      await ben.page.getByText('Experiment not found').first().waitFor()
      expect(await ben.page.content()).not.toContain('moonshot')
    }
    for (const path of [
      '/',
      '/experiments',
      '/events',
      '/queue',
      '/usage',
      '/storage-usage',
      '/disks',
      '/nodes/host-1',
    ]) {
      await ben.goto(path)
      await ben.page.getByRole('heading', { level: 1 }).first().waitFor()
      await ben.page.waitForLoadState('load')
      expect(await ben.page.content()).not.toContain('moonshot')
    }
    const paths = [
      '',
      '/logs',
      '/metrics',
      '/events',
      '/artifacts',
      `/artifacts/${task}/moonshot.txt`,
      '/explanation',
    ]
    const results = await ben.page.evaluate(
      async (all) => {
        const probe = async (path: string) => {
          const response = await fetch(path)
          return [response.status, (await response.text()).includes('moonshot')] as const
        }
        return Promise.all(all.map(probe))
      },
      paths.map((path) => `/api/v2/experiments/${id}${path}`),
    )
    expect(results).toEqual(paths.map(() => [404, false]))
    await Promise.all([ana.close(), ben.close()])
  })
})
