import { execFile } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { mkdir, rename, rm, stat } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'

/** Returns the command that runs the agent's CLI. It may first install the agent in `folder`, and throws if that fails. */
export type AgentProgram = (folder: string) => Promise<readonly string[]>

/**
 * Finds the agent for this computer in a packaged app's `resources`, or returns undefined if there is none. In a checkout,
 * `resources` is undefined and the agent runs from source.
 */
export function shippedAgent(
  resources: string | undefined,
  checkout: string,
  platform = process.platform,
): AgentProgram | undefined {
  if (!resources) return async () => ['node', path.join(checkout, 'cli/start.js')]
  const agents = path.join(resources, 'agents')
  const names = existsSync(agents) ? readdirSync(agents) : []
  const name = names.find((one) => one.endsWith(`-${platform}-${process.arch}.tar.gz`))
  if (!name) return undefined
  return async (folder) => [
    path.join(await unpack(path.join(agents, name), path.join(folder, 'agent')), 'bin/submarine'),
  ]
}

/** Unpacks an archive below `parent` once, in place of earlier ones. Most users never start a local cluster. */
async function unpack(archive: string, parent: string): Promise<string> {
  const { size, mtimeMs } = await stat(archive)
  // A rebuilt app can have another agent with the same version.
  const target = path.join(parent, `${size}-${Math.floor(mtimeMs)}`)
  if (existsSync(target)) return target
  await rm(parent, { recursive: true, force: true })
  const draft = path.join(parent, 'draft')
  await mkdir(draft, { recursive: true, mode: 0o700 })
  await promisify(execFile)('tar', ['-xzf', archive, '-C', draft, '--strip-components=1'])
  await rename(draft, target)
  return target
}
