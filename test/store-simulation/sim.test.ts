import { describe, expect, test } from 'vitest'
import { runCommand } from './command.ts'
import { mutate, readMutations } from './mutants.ts'

// The store reads directories through /proc.
describe.runIf(process.platform === 'linux')('the store simulation', { timeout: 300_000 }, () => {
  test('finds no fault in its first seeds, and replays a seed with the same steps', () => {
    const all = runCommand('--seeds', '6')
    expect(all.status, all.output).toBe(0)
    const steps = /^Steps of seed 6: \w+$/m.exec(all.output)?.[0] ?? 'no steps'
    expect(runCommand('--seed', '6').output).toContain(steps)
  })

  test('passes the scenarios of earlier faults', () => {
    const { status, output } = runCommand('--scenarios')
    expect(status, output).toBe(0)
  })

  test('prints the seed and the steps of a failure', () => {
    const { status, output } = runCommand('--plant', 'abandoned-blobs-stay', '--seeds', '6')
    expect(status).toBe(1)
    expect(output).toMatch(/collect on node-\d starts[^]*Replay it: npm run sim:store -- --seed \d+/)
  })
})

test.each(readMutations())('the planted store bug $name still applies', (mutation) => {
  expect(mutate(mutation).size).toBeGreaterThan(0)
})
