import { describe, expect, it, onTestFinished } from 'vitest'
import { Lab } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { launch, Visit } from './browser.ts'

describe('schedules and notifications in the console', needs.chromium, () => {
  it('the web console creates and pauses a job schedule, and sends a test webhook', async () => {
    const lab = await Lab.start({ agents: 1 })
    onTestFinished(() => lab.stop())
    const browser = await launch()
    onTestFinished(() => browser.close())
    const visit = await Visit.open(browser, lab.agents[0]?.url ?? '', {
      token: lab.token,
      reducedMotion: 'reduce',
    })
    const { page } = visit
    const click = (name: string) => page.getByRole('button', { name, exact: true }).first().click()
    const save = async (fields: Record<string, string>) => {
      for (const [label, value] of Object.entries(fields))
        await page.getByRole('dialog').getByLabel(label).fill(value)
      await click('Save')
      await page.getByRole('dialog').waitFor({ state: 'hidden' })
    }

    await visit.goto('/schedules?do=new')
    await save({
      Name: 'nightly',
      'Experiment (YAML)': 'name: report\ncommand: date\nresources: cpu=0.1, memory=64Mi',
    })
    await click('Pause')
    await page.getByText('Paused').waitFor()

    await visit.goto('/notifications')
    await click('Set webhook hosts and SMTP server')
    await save({ 'Allowed webhook hosts': '127.0.0.1:2' })
    await click('New notification')
    await save({ Name: 'chat', 'Webhook URL': 'http://127.0.0.1:2/hook' })
    await click('Send test')
    await page.getByRole('row').getByText('ECONNREFUSED').waitFor()
    expect(visit.faults).toEqual([])
  })
})
