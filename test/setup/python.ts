import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { createCondaEnvironment } from './conda.ts'

const cache = path.join(import.meta.dirname, '../../node_modules/.cache/python')

/**
 * Installs pinned PyPI packages (`name==version`) into a virtual environment, which is cached under node_modules.
 * Returns its `bin` directory. If the installation fails, prints the error and returns undefined.
 */
export const pythonEnvironment = (...requirements: string[]): string | undefined =>
  install(requirements, (directory) => run('python3', ['-m', 'venv', '--clear', directory]))

/** Like `pythonEnvironment`, with a Python from conda-forge. */
export const condaPythonEnvironment = (version: string, requirements: string[]): string | undefined =>
  install(
    requirements,
    (directory) => createCondaEnvironment(directory, [`python=${version}`, 'pip']),
    version,
  )

/** For old clients that have no builds for a current Python. */
export const oldPythonEnvironment = (...requirements: string[]): string | undefined =>
  condaPythonEnvironment('3.11', requirements)

function install(
  requirements: string[],
  create: (directory: string) => boolean,
  version = '',
): string | undefined {
  const id = createHash('sha256')
    .update(version + requirements.join('\n'))
    .digest('hex')
    .slice(0, 16)
  const directory = path.join(cache, id)
  const bin = path.join(directory, 'bin')
  // Written last, so that an interrupted installation is repeated.
  const marker = path.join(directory, 'requirements.txt')
  if (existsSync(marker) && existsSync(path.join(bin, 'python'))) return bin
  const installed =
    create(directory) &&
    run(path.join(bin, 'pip'), ['install', '--quiet', '--disable-pip-version-check', ...requirements])
  if (!installed) return undefined
  writeFileSync(marker, requirements.join('\n') + '\n')
  return bin
}

function run(command: string, args: string[]): boolean {
  const { status, stderr, error } = spawnSync(command, args, { encoding: 'utf8', timeout: 10 * 60_000 })
  if (status !== 0) console.error(`${command} ${args.join(' ')} failed: ${error?.message ?? stderr}`)
  return status === 0
}
