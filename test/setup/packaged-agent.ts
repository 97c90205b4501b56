// Vitest's global setup for the tiers with real processes.
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import path from 'node:path'
import { stageAgent } from '../../resources/agent-package/package.ts'

const directory = path.join(import.meta.dirname, '../../node_modules/.cache/test-agent')

/** Builds the agent as users install it, for `cliEntry`. It starts in a third of the time that the source needs. */
export function setup(): void {
  if (process.env['SUBMARINE_TEST_CLI']) return
  rmSync(directory, { recursive: true, force: true })
  // Vitest sets NODE_ENV, which would give a development build of the console.
  const env = { ...process.env, NODE_ENV: 'production' }
  execFileSync(process.execPath, [import.meta.filename], { env, stdio: 'inherit' })
  process.env['SUBMARINE_TEST_CLI'] = path.join(directory, 'lib/submarine.js')
}

if (import.meta.main) await stageAgent(directory)
