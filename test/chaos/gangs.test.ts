import { expect, it } from 'vitest'
import { killDuringGangs, wrongGangs } from './gangs.ts'

it('places all tasks of a gang atomically when the leader dies during placement', async () => {
  const lines: string[] = []
  // Timing depends on the machine, so only `npm run chaos -- --gangs 100` checks it.
  const outcomes = await killDuringGangs(3, 60, (line) => lines.push(line))
  expect(wrongGangs(outcomes, Infinity), lines.join('\n')).toEqual([])
  expect(outcomes.map(({ placed }) => placed.at(-1))).toEqual([16, 16, 16])
})
