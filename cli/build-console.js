// Builds the console that agents serve.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { findNode, findScript } from './pinned-node.js'

const cwd = fileURLToPath(new URL('..', import.meta.url))
const inputs = ['renderer', 'contract', 'docs', 'main/bridge', 'package.json', 'package-lock.json']
const stampFile = path.join(cwd, 'renderer/dist/.inputs')

/** Returns a digest of the names, sizes and modification times of the files below these paths of the repository. */
export function stampOf(paths) {
  const digest = createHash('sha256')
  const add = (file) => {
    const stats = statSync(file)
    if (!stats.isDirectory()) digest.update(`${file} ${stats.size} ${stats.mtimeMs}\n`)
    else
      for (const name of readdirSync(file))
        if (!/^(\.|dist$|__pycache__$)/.test(name)) add(path.join(file, name))
  }
  for (const name of paths) add(path.join(cwd, name))
  return digest.digest('hex')
}

/** Builds the console, unless no file has changed since the last build. Throws if the build fails. */
export function buildConsole() {
  const current = stampOf(inputs)
  if (existsSync(stampFile) && readFileSync(stampFile, 'utf8') === current) return
  process.stderr.write('Building the console …\n')
  const build = ['build', '--config', 'renderer/vite.config.ts', '--logLevel', 'warn']
  const { status } = spawnSync(findNode(), [findScript('vite'), ...build], {
    cwd,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  if (status !== 0) throw new Error('The console could not be built. See the lines above.')
  writeFileSync(stampFile, current)
}
