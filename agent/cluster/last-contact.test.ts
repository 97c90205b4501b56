import { expect, it } from 'vitest'
import { LastContact } from './last-contact.ts'

const active = { recentActive: true }
const inactive = { recentActive: false }

it('marks a node as lost after a time without contact, and restarts the timer on contact', () => {
  let now = 0
  const contact = new LastContact(() => now, { lostMs: 2000, lookEveryMs: 500 })
  const poll = (two: typeof active, times = 1) => {
    for (let n = 0; n < times; n++) {
      now += 500
      contact.look(
        new Map([
          [2, two],
          [3, active],
        ]),
      )
    }
  }
  poll(inactive, 4)
  expect(contact.isLost(2)).toBe(false)
  poll(inactive)
  expect([2, 3].map((member) => contact.isLost(member))).toEqual([true, false])
  poll(active)
  poll(inactive, 3)
  expect(contact.isLost(2)).toBe(false)
  poll(inactive)
  expect(contact.isLost(2)).toBe(true)
  contact.forget()
  poll(inactive)
  expect(contact.isLost(2)).toBe(false)
})

it('does not mark members as lost after the leader itself was paused', () => {
  let now = 0
  const contact = new LastContact(() => now, { lostMs: 10_000, lookEveryMs: 500 })
  contact.look(new Map([[2, active]]))
  now += 3_600_000
  contact.look(new Map([[2, inactive]]))
  expect(contact.isLost(2)).toBe(false)
})
