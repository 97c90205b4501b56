// Two people at two browsers: what one keeps to themselves, the other can neither open nor ask for.
import type { Browser } from 'playwright'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'

describe('attack: the console of one person, opened at the work of another', needs.chromium, () => {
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

  it('shows none of its logs, files, metrics, names or events', async () => {
    const tokens = await Promise.all(
      ['ana', 'ben'].map(async (user) => {
        await lab.client().call('users.create', { body: { name: user, password: `${user}'s password` } })
        const body = { user, password: `${user}'s password` }
        return (await lab.client().call('login.create', { body })).token
      }),
    )
    const [hers = '', his = ''] = tokens
    const command = 'echo moonshot-line; echo moonshot-file > "$SUBMARINE_OUTPUT/moonshot.txt"'
    const made = await fetch(`${lab.agents[0]?.url}/api/v2/experiments`, {
      method: 'POST',
      headers: { authorization: `Bearer ${hers}`, 'content-type': 'application/json' },
      body: JSON.stringify({ name: 'moonshot', command, resources: 'cpu=0.1, memory=64Mi' }),
    })
    const { id } = (await made.json()) as { id: string }
    await lab.ended(id)
    const { items } = await lab
      .client()
      .call('experiments.artifacts', { params: { experiment: id }, query: {} })
    const task = items[0]?.task ?? ''

    const ana = await Visit.open(browser, lab.agents[0]?.url ?? '', { token: hers })
    await ana.goto(`/experiments/${id}?tab=log`)
    await ana.page.getByText('moonshot-line').first().waitFor()

    // At another agent, whose browser logs each answer that there is no such thing.
    const ben = await Visit.open(browser, lab.agents[1]?.url ?? '', { token: his })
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
      '/usage?tab=storage',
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
    const answers = await ben.page.evaluate(
      async (all) => {
        const ask = async (path: string) => {
          const answer = await fetch(path)
          return [answer.status, (await answer.text()).includes('moonshot')] as const
        }
        return Promise.all(all.map(ask))
      },
      paths.map((path) => `/api/v2/experiments/${id}${path}`),
    )
    expect(answers).toEqual(paths.map(() => [404, false]))
    await Promise.all([ana.close(), ben.close()])
  })
})
