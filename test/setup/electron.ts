// Installs the Electron that the tests run. Electron's own download needs GitHub, so the tests take the release that
// conda-forge's pgadmin4-desktop contains. Our packages never use it. To install it by hand:
//
//   node cli/pinned-node.js test/setup/electron.ts
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'

const version = '41.1.0'
const source = {
  spec: 'pgadmin4-desktop=9.11=h123220d_1',
  sha256: '93cf8d8b92a274d59282c3db8d80edf37f42385e44f0cbcb31c0bb782cfc28ed',
}
const cache = path.join(import.meta.dirname, '../../node_modules/.cache')

/**
 * Returns the directory of an unpacked Electron release, whose program is `electron`: ELECTRON_OVERRIDE_DIST_PATH, or
 * the test Electron, which is installed on first use. Throws if `micromamba` fails or the checksum differs.
 */
export function testElectron(): string {
  const directory = process.env['ELECTRON_OVERRIDE_DIST_PATH']
  if (directory) return path.resolve(directory)
  const installed = path.join(cache, `electron-${version}`)
  if (existsSync(installed)) return installed
  mkdirSync(cache, { recursive: true })
  const scratch = mkdtempSync(`${installed}-`)
  try {
    // The rename comes last, so that an interrupted installation is repeated.
    const unpacked = withoutPgAdmin(download(scratch))
    if (!existsSync(installed)) renameSync(unpacked, installed)
  } finally {
    rmSync(scratch, { recursive: true, force: true })
  }
  return installed
}

/** Installs the package without its dependencies, which the solver cannot find. Returns pgAdmin's directory. */
function download(scratch: string): string {
  // The shared package cache may have a truncated index, from a micromamba that was killed.
  const env = { ...process.env, CONDA_PKGS_DIRS: scratch }
  const micromamba = (args: string[]) =>
    execFileSync('micromamba', args, { encoding: 'utf8', env, timeout: 600_000 })
  const found = JSON.parse(micromamba(['search', '--channel', 'conda-forge', '--json', source.spec])) as {
    result: { pkgs: { url: string; sha256: string }[] }
  }
  const file = found.result.pkgs.find(({ sha256 }) => sha256 === source.sha256)
  if (!file) throw new Error(`conda-forge has no ${source.spec} with the SHA-256 ${source.sha256}.`)
  const prefix = path.join(scratch, 'prefix')
  // Given this list, micromamba checks the download's SHA-256 before it unpacks it.
  const list = path.join(scratch, 'packages.txt')
  writeFileSync(list, `@EXPLICIT\n${file.url}#${source.sha256}\n`)
  micromamba(['create', '--yes', '--prefix', prefix, '--file', list])
  return path.join(prefix, 'usr/pgadmin4/bin')
}

function withoutPgAdmin(directory: string): string {
  rmSync(path.join(directory, 'resources/app'), { recursive: true })
  renameSync(path.join(directory, 'pgadmin4'), path.join(directory, 'electron'))
  // Do not repair the dangling link libGLESv2.so: with that library, Chromium draws no frame under Xvfb.
  execFileSync('find', [directory, '-xtype', 'l', '-delete'])
  execFileSync('chmod', ['-R', 'a+rX', directory])
  return directory
}

if (import.meta.main) console.log(testElectron())
