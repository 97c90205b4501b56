import { expect, it } from 'vitest'
import { eventsPage } from './events.ts'

it('generates docs/events.md', async () => {
  await expect(eventsPage()).toMatchFileSnapshot('../../docs/events.md')
})
