import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { createPublicKey } from 'node:crypto'
import { type Bundles, findBundles, openBundles } from '../../onboarding/index.ts'
import { UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'
import { buildBundles } from './build-bundles.ts'

export interface BundleOptions {
  readonly bundle?: readonly string[]
  readonly key?: string
}

/** The root of the source tree, if this program runs from source. */
const source = path.resolve(import.meta.dirname, '../..')
const packager = path.join(source, 'resources/agent-package/package.ts')

/**
 * Returns the agent packages to install, by platform: those given with --bundle, or else the newest next to this
 * program or in the working directory. When run from source, it builds them if there are none.
 */
export async function bundlesFor(terminal: Terminal, options: BundleOptions): Promise<Bundles> {
  const isSource = existsSync(packager)
  const dist = path.join(source, 'dist')
  let files = options.bundle?.map((file) => path.resolve(terminal.cwd, file))
  if (files === undefined) {
    const directories = isSource
      ? [dist]
      : [path.dirname(process.execPath), import.meta.dirname, terminal.cwd]
    let found = await findBundles(directories)
    if (found.size === 0 && isSource) {
      await buildBundles(terminal, ['x64', 'arm64'])
      found = await findBundles(directories)
    }
    files = [...found.values()]
  }
  if (!files.length)
    throw new UsageError('No agent package found.', 'Use --bundle submarine-agent-VERSION-linux-x64.tar.gz.')
  return openBundles(files, () => releaseKey(terminal, options.key, isSource))
}

/** Returns the key that signs agent packages: the one given with --key, or else this program's release key. */
async function releaseKey(terminal: Terminal, key: string | undefined, isSource: boolean): Promise<string> {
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
      `Cannot read the package signing key ${file}: ${error.code ?? error.message}.`,
      'Use --key submarine-release.pub.',
    )
  })
  return createPublicKey(pem).export({ type: 'spki', format: 'pem' }).toString()
}
