import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'

const source = path.resolve(import.meta.dirname, '../..')

/**
 * Returns the paths of this clone's signed agent archives, one for each architecture. Builds those that are missing or
 * older than the sources, and shows the progress. Throws UsageError if the build fails, or lacks a program.
 */
export async function buildBundles(
  terminal: Terminal,
  architectures: readonly ('x64' | 'arm64')[],
): Promise<string[]> {
  if (!architectures.length) return []
  // The build has its own process, so that the packaged CLI does not contain the bundler.
  const args = [
    'resources/agent-package/main.ts',
    '--update',
    ...architectures.map((arch) => `--arch=${arch}`),
  ]
  const build = spawn(process.execPath, args, { cwd: source, stdio: ['ignore', 'pipe', 'pipe'] })
  build.stderr.setEncoding('utf8').on('data', terminal.err)
  const [printed] = await Promise.all([text(build.stdout), once(build, 'close')])
  if (build.exitCode !== 0)
    throw new UsageError(
      'Failed to build the agent archive.',
      'Fix the problem above, or use the archive of a release with --bundle FILE.',
    )
  return printed
    .trim()
    .split('\n')
    .map((file) => path.resolve(source, file))
}
