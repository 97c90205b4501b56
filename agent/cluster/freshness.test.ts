import { expect, it } from 'vitest'
import { Freshness } from './freshness.ts'

it('a node measures how stale its cluster state is from its last leader-confirmed read', async () => {
  let now = 100
  const freshness = new Freshness(
    () => now,
    () => 0,
  )
  expect(freshness.age()).toBeNull()
  await expect(freshness.confirm(() => Promise.reject(new Error('no leader')))).rejects.toThrow('no leader')
  expect(freshness.age()).toBeNull()
  let answer = () => {}
  const slow = freshness.confirm(() => new Promise<void>((resolve) => (answer = resolve)))
  now = 150
  await freshness.confirm(() => Promise.resolve())
  now = 170
  expect(freshness.age()).toBe(20)
  // This read started earlier, so its late response must not increase the age.
  answer()
  await slow
  expect(freshness.age()).toBe(20)
})

it("treats a node's state as up to date only after the node catches up with the leader", () => {
  let now = 1_000
  let applied = 7
  const freshness = new Freshness(
    () => now,
    () => applied,
  )
  freshness.told(40, 7)
  expect(freshness.age()).toBe(40)
  freshness.told(10, 8)
  expect(freshness.age()).toBe(40)
  now += 100
  applied = 8
  expect(freshness.age()).toBe(110)
})
