import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'

const cache = path.join(import.meta.dirname, '../../node_modules/.cache/conda')

/**
 * Installs conda-forge packages (`name=version`) with the `micromamba` on the PATH, into an environment that is cached
 * under node_modules. Returns its prefix. If the installation fails, prints the error and returns undefined.
 */
export function condaEnvironment(...packages: string[]): string | undefined {
  const id = createHash('sha256').update(packages.join('\n')).digest('hex').slice(0, 16)
  const prefix = path.join(cache, id)
  // Written last, so that an interrupted installation is repeated.
  const marker = path.join(prefix, 'packages.txt')
  if (existsSync(marker)) return prefix
  if (!createCondaEnvironment(prefix, packages)) return undefined
  writeFileSync(marker, packages.join('\n') + '\n')
  return prefix
}

/** Replaces `prefix` with a new environment. If that fails, prints the error and returns false. */
export function createCondaEnvironment(prefix: string, packages: readonly string[]): boolean {
  rmSync(prefix, { recursive: true, force: true })
  const args = ['create', '--yes', '--prefix', prefix, '--channel', 'conda-forge', ...packages]
  // A killed micromamba leaves a truncated index in its shared cache, and later reads wrong checksums from it.
  const downloads = `${prefix}-downloads`
  rmSync(downloads, { recursive: true, force: true })
  const { status, stderr, error } = spawnSync('micromamba', args, {
    encoding: 'utf8',
    env: { ...process.env, CONDA_PKGS_DIRS: downloads },
    stdio: ['ignore', 'ignore', 'pipe'],
    timeout: 20 * 60_000,
  })
  rmSync(downloads, { recursive: true, force: true })
  if (status !== 0) console.error(`micromamba ${args.join(' ')} failed: ${error?.message ?? stderr}`)
  return status === 0
}
