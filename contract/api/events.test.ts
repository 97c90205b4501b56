import { expect, it } from 'vitest'
import { eventsPage } from './events.ts'

it('generates docs/reference/events.md', async () => {
  await expect(eventsPage()).toMatchFileSnapshot('../../docs/reference/events.md')
})
