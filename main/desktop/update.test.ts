import { expect, it } from 'vitest'
import type { DesktopNotification } from './notifications.ts'
import { createUpdateCheck } from './update.ts'

it('a newer version is told of once, at the first connection that offers it', async () => {
  let version: string | undefined
  const told: DesktopNotification[] = []
  const look = createUpdateCheck(
    {
      'update.check': async () => ({
        version: '0.1.0',
        offered: version === undefined ? null : { version, name: 'console.deb', bytes: 1 },
      }),
      'update.get': () => Promise.reject(new Error('nobody asked for it')),
    },
    (news) => told.push(news),
  )
  for (const offered of [undefined, '0.2.0', '0.2.0', '0.3.0']) {
    version = offered
    await look()
  }
  expect(told.map(({ title }) => title)).toEqual(['Version 0.2.0 is available', 'Version 0.3.0 is available'])
})
