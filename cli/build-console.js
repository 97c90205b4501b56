// Builds the console that agents serve. Plain JavaScript that Node 18 can run.
import { spawnSync } from 'node:child_process'
import { findNode, findScript } from './node24.js'

/** Builds the console. It always rebuilds, which takes seconds. Throws if the build fails. */
export function buildConsole() {
  process.stderr.write('Building the console …\n')
  const cwd = new URL('..', import.meta.url)
  const build = ['build', '--config', 'renderer/vite.config.ts', '--logLevel', 'warn']
  const { status } = spawnSync(findNode(), [findScript('vite'), ...build], {
    cwd,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  if (status !== 0) throw new Error('The console could not be built. See the lines above.')
}
