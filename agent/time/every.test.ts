import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { every } from './every.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

test('periodic callbacks with the same interval share one timer but can be stopped separately', () => {
  const done: string[] = []
  const stopFirst = every(1000, () => done.push('first'))
  vi.advanceTimersByTime(600)
  const stopSecond = every(1000, () => done.push('second'))
  expect(vi.getTimerCount()).toBe(1)
  vi.advanceTimersByTime(400)
  expect(done).toEqual(['first', 'second'])
  stopFirst()
  vi.advanceTimersByTime(1000)
  expect(done).toEqual(['first', 'second', 'second'])
  stopSecond()
  stopSecond()
  expect(vi.getTimerCount()).toBe(0)
})
