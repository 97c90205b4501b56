import type { Browser, Page } from 'playwright'
import { startFleet } from '../../resources/demo/fleet.ts'
import { createMembers, firstJobs, laterJobs } from '../../resources/demo/members.ts'
import { eventually } from '../cluster/lab.ts'
import { Visit } from './browser.ts'

/** Starts the demo's cluster in the directory `data`, runs its members' jobs, and calls `take` on their timeline. */
export async function takeTimeline(
  browser: Browser,
  data: string,
  take: (page: Page, name: string) => Promise<void>,
): Promise<void> {
  const { signal } = new AbortController()
  const fleet = await startFleet({ data, engine: undefined, signal, say: console.log })
  const { client, user, password } = fleet
  const ended = (job: string) =>
    eventually(
      `${job} has ended`,
      async () => {
        const { items } = await client.call('experiments.list', {})
        return items.some(({ name, finished_at }) => name === job && finished_at)
      },
      600,
    )
  try {
    const submit = await createMembers(fleet, undefined)
    await submit(firstJobs)
    await ended('warm-up')
    await submit(laterJobs)
    await ended('reproduce')
    const { token } = await client.call('login.create', { body: { user, password } })
    const visit = await Visit.open(browser, fleet.address, {
      token,
      viewport: { width: 1280, height: 600 },
      reducedMotion: 'reduce',
    })
    await visit.goto('/timeline')
    await visit.page.locator('[aria-busy=false] .ended').getByText('ana · warm-up').waitFor()
    await take(visit.page, 'timeline')
    if (visit.faults.length) throw new Error(visit.faults.join('\n'))
  } finally {
    await fleet.stop()
  }
}
