// Simulates many stores, and checks that the simulation finds each planted bug (test/store-simulation/mutations).
import { expect, test } from 'vitest'
import { hunt, runCommand } from '../store-simulation/command.ts'
import { readMutations } from '../store-simulation/mutants.ts'

/** These seeds pass without a planted bug, so a failure with one is caused by it. */
const seeds = 200

test('the store simulation finds no fault', () => {
  const { status, output } = runCommand('--seeds', String(seeds))
  expect(status, output).toBe(0)
})

test.each(readMutations())('the store simulation detects the planted bug $name', ({ name }) => {
  expect(hunt(name, seeds)).toBeDefined()
})
