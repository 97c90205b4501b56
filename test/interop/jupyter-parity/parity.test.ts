// Plain JupyterLab gives the expected values: what the screen shows, and what the saved file has.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { launch } from '../../e2e/browser.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { behaviours } from './behaviours.ts'
import { Side } from './side.ts'
import { project, startSite } from './site.ts'

const programs = allOf(needs.engine, needs.chromium, commands('micromamba', 'debootstrap'))

describe('sessions and plain JupyterLab', { ...programs, timeout: 300_000 }, () => {
  const cleanup = new AsyncDisposableStack()
  let plain: Side
  let sessions: Record<string, Side>

  beforeAll(async () => {
    const site = await startSite(cleanup)
    const browser = cleanup.adopt(await launch(), (one) => one.close())
    plain = await Side.open(browser, await site.startPlain())
    sessions = {
      private: await Side.open(browser, await site.startSession('private', '--code', project)),
      shared: await Side.open(browser, await site.startSession('shared', '--code', project, '--shared')),
    }
    // With jupyter-collaboration, a save can see the file of an autosave before the page has heard of it. That must stay rare.
    const { lab } = sessions['shared']!
    const conflict = lab.page.locator('.jp-Dialog', { hasText: 'File Changed' })
    await lab.page.addLocatorHandler(conflict, () => lab.confirm('Overwrite'), { times: 3 })
  }, 1_800_000)
  afterAll(() => cleanup.disposeAsync())

  it.for(Object.entries(behaviours))('a session %s as plain JupyterLab does', async ([title, behaviour]) => {
    await plain.perform(title, behaviour)
    const expected = await plain.observe()
    for (const [kind, session] of Object.entries(sessions)) {
      await session.perform(title, behaviour)
      await expect.poll(() => session.observe(), { message: kind, timeout: 20_000 }).toEqual(expected)
    }
  })
})
