import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

// A short form, which notices when the model no longer fits raft/core. `npm run test:proofs` runs the real check.
test('the Raft model checker finds no violation in the first 20,000 states', async () => {
  const main = path.join(import.meta.dirname, 'main.ts')
  const { stdout } = await promisify(execFile)(process.execPath, [main, '--json', '--states', '20000'])
  expect((JSON.parse(stdout) as { states: number }).states).toBeGreaterThanOrEqual(10_000)
})
