import { existsSync } from 'node:fs'
import path from 'node:path'

/**
 * Returns the command that runs the agent in a packaged app's `resources`, or undefined if there is none. In a checkout,
 * `resources` is undefined and the agent runs from source.
 */
export function shippedAgent(
  resources: string | undefined,
  checkout: string,
  platform = process.platform,
): string[] | undefined {
  if (!resources) return ['node', path.join(checkout, 'cli/start.js')]
  const program = path.join(resources, 'agent/bin/submarine')
  // Packaged agents run only on Linux.
  return platform === 'linux' && existsSync(program) ? [program] : undefined
}
