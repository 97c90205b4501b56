import { expect, it } from 'vitest'
import { awaitTurn } from './event-loop.ts'

const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15)

it('lets timers fire between operations that block the event loop', async () => {
  const order: string[] = []
  const step = async () => {
    await awaitTurn('ana')
    const timer = new Promise((resolve) => setTimeout(() => resolve(order.push('timer'))))
    block()
    order.push('step')
    await timer
  }
  await Promise.all([step(), step(), step()])
  expect(order.join(' ')).toBe('step timer step timer step timer')
})

it('does not make one user wait for all queued operations of another user', async () => {
  const order: string[] = []
  const step = (user: string) =>
    awaitTurn(user)
      .then(block)
      .then(() => order.push(user))
  await Promise.all(['mia', 'mia', 'mia', 'otto'].map(step))
  expect(order).toEqual(['mia', 'otto', 'mia', 'mia'])
})
