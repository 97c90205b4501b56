import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { createPublicKey } from 'node:crypto'
import { type Bundle, findBundles, openBundle } from '../../onboarding/index.ts'
import { UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'

export interface BundleOptions {
  readonly bundle?: readonly string[]
  readonly key?: string
}

/** The source that this program runs from, if it does; in a bundle this file is elsewhere. */
const source = path.resolve(import.meta.dirname, '../..')
const packager = path.join(source, 'resources/agent-package/package.ts')

/**
 * The agents to install, by platform: those that were named, else the newest beside this program or in the folder one stands
 * in; in the source they are made where there are none.
 */
export async function bundlesFor(
  terminal: Terminal,
  options: BundleOptions,
): Promise<ReadonlyMap<string, Bundle>> {
  const isSource = existsSync(packager)
  const dist = path.join(source, 'dist')
  let files = options.bundle?.map((file) => path.resolve(terminal.cwd, file))
  if (files === undefined) {
    const folders = isSource ? [dist] : [path.dirname(process.execPath), import.meta.dirname, terminal.cwd]
    let found = await findBundles(folders)
    if (found.size === 0 && isSource) {
      terminal.err('Making the agent to install (npm run package:agent) …\n')
      const made = spawnSync(process.execPath, [path.join(source, 'test/run.js'), packager], {
        cwd: source,
        stdio: ['ignore', 'ignore', 'inherit'],
      })
      if (made.status !== 0) throw new UsageError('the agent could not be made', 'See the lines above.')
      found = await findBundles(folders)
    }
    files = [...found.values()]
  }
  if (!files.length)
    throw new UsageError(
      'there is no agent to install beside this program',
      'Give it: --bundle submarine-agent-VERSION-linux-x64.tar.gz',
    )
  const keys = await releaseKeys(terminal, options.key, isSource)
  const bundles = await Promise.all(files.map((file) => openBundle(file, keys)))
  return new Map(bundles.map((bundle) => [bundle.platform, bundle]))
}

/** Who may sign agents: whom the option names, else whoever signed this program. */
async function releaseKeys(
  terminal: Terminal,
  key: string | undefined,
  isSource: boolean,
): Promise<string[]> {
  const file =
    key === undefined
      ? path.join(
          isSource
            ? path.join(source, '.submarine/release-key.pem')
            : path.join(import.meta.dirname, 'release.pub'),
        )
      : path.resolve(terminal.cwd, key)
  const pem = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw new UsageError(
      `cannot read the key that agents are signed with, ${file}: ${error.code ?? error.message}`,
      'Give --key submarine-release.pub.',
    )
  })
  return [createPublicKey(pem).export({ type: 'spki', format: 'pem' }).toString()]
}
