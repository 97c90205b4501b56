import { once } from 'node:events'
import { queryObjects } from 'node:v8'
import { expect, test } from 'vitest'
import { timeLimited } from './time-limit.ts'

test('an AbortSignal with a time limit fires on timeout or when its parent signal aborts', async () => {
  const stop = new AbortController()
  const long = timeLimited(stop.signal, 60_000)
  const brief = timeLimited(stop.signal, 1)
  await once(brief, 'abort')
  expect([long.aborted, brief.reason]).toMatchObject([false, { name: 'TimeoutError' }])
  stop.abort('enough')
  expect(long.reason).toBe('enough')
})

test('timeout signals that are combined with AbortSignal.any do not leak memory', async () => {
  const { signal } = new AbortController()
  const alive = () => queryObjects(AbortSignal, { format: 'count' })
  const before = alive()
  for (let count = 0; count < 1000; count++) AbortSignal.any([signal, timeLimited(signal, 1)])
  await expect.poll(alive, { timeout: 5_000 }).toBeLessThan(before + 100)
})
