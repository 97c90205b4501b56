import { expect, it } from 'vitest'
import { pullProgressReporter } from './pull-progress.ts'

it('keeps reporting image pull progress when the total size grows', () => {
  const reported: unknown[] = []
  let now = 0
  const report = pullProgressReporter(
    ({ text }) => reported.push(text.args?.['bytes']),
    () => now,
  )
  for (const [at, bytes, total] of [
    [0, 10, 10],
    [1000, 20, 1000],
    [11_000, 300, 1000],
    [30_000, 300, 1000],
  ] as const) {
    now = at
    report('pytorch', { bytes, total })
  }
  expect(reported).toEqual([10, 300])
})
