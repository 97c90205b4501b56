// Brings node_modules up to package-lock.json when it is missing or behind.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)))

/** The first package that node_modules lacks or has in another version; undefined if it is up to date. */
export function firstStale(lock, installed) {
  for (const [place, { version, optional }] of Object.entries(lock.packages)) {
    if (place === '') continue
    const present = installed?.packages[place]
    // Optional packages of other platforms are rightly absent.
    if (present ? present.version !== version : !optional) return place
  }
  return undefined
}

/** Installs the locked packages if node_modules is out of date. Throws if it fails. */
export function ensureInstalled() {
  const record = 'node_modules/.package-lock.json'
  const installed = readJson(record)
  if (!firstStale(readJson('package-lock.json'), installed)) return
  // `npm ci` would also delete the tests' downloads in node_modules/.cache.
  const action = installed ? ['install', '--no-save'] : ['ci']
  // Without this file, an interrupted update is followed by a clean installation.
  rmSync(path.join(root, record), { force: true })
  console.error(`Installing packages (npm ${action[0]}) …`)
  const started = Date.now()
  const { command, args, shell } = npmCommand(action)
  const { status, error } = spawnSync(command, args, {
    cwd: root,
    stdio: ['ignore', 'ignore', 'inherit'],
    shell,
  })
  if (status !== 0)
    throw new Error(`npm ${action[0]} failed${error ? `: ${error.message}` : ''}. See the lines above.`)
  console.error(`Packages installed in ${((Date.now() - started) / 1000).toFixed(1)} s.`)
}

/** Returns how to start npm with these arguments, which must need no quotes in a shell. */
export function npmCommand(words) {
  const args = [...words, '--loglevel=error']
  // Prefer the npm that started this script, because there may be none on the PATH.
  const npm = process.env.npm_execpath
  if (npm?.endsWith('.js')) return { command: process.execPath, args: [npm, ...args], shell: false }
  // npm is a .cmd file on Windows, which only a shell can start.
  if (process.platform === 'win32') return { command: `npm ${args.join(' ')}`, args: [], shell: true }
  return { command: 'npm', args, shell: false }
}

function readJson(file) {
  const full = path.join(root, file)
  return existsSync(full) ? JSON.parse(readFileSync(full, 'utf8')) : undefined
}
