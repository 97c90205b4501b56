import { expect, test } from 'vitest'
import type { Priority } from '../../store.ts'
import { Bandwidth } from './bandwidth.ts'

const MiB = 1024 ** 2

/** Simulates transfers that can each move 100 MiB/s, and returns their average rates in MiB/s. */
function rates(all: Priority[], seconds: number, limit?: number): number[] {
  let now = 0
  const bandwidth = new Bandwidth(
    () => limit,
    () => now,
  )
  const transfers = all.map((priority) => ({ priority, bytes: 0, step: 0, due: 0 }))
  for (; now < seconds * 1000; now++)
    for (const one of transfers.filter(({ due }) => due <= now)) {
      const waitMs = bandwidth.count(one.priority, one.step)
      one.bytes += one.step
      one.step = Math.min(10 * MiB, bandwidth.step(one.priority))
      one.due = now + waitMs + (10 * one.step) / MiB
    }
  return transfers.map(({ bytes }) => Math.round(bytes / MiB / seconds))
}

test('a transfer yields only to a more urgent one', () => {
  expect(rates(['foreground', 'sync', 'repair'], 40)).toEqual([100, 0, 0])
  expect(rates(['sync', 'sync', 'repair'], 40)).toEqual([100, 100, 0])
  expect(rates(['repair'], 40)).toEqual([100])
})

test('an endless download does not stop repairs', () => {
  expect(rates(['foreground', 'repair'], 180)[1]).toBeGreaterThan(10)
})

test('background transfers share the limit, and others ignore it', () => {
  expect(rates(['sync'], 40, 20 * MiB)).toEqual([20])
  expect(rates(['repair', 'repair'], 40, 20 * MiB)).toEqual([10, 10])
  expect(rates(['foreground'], 40, 20 * MiB)).toEqual([100])
})
