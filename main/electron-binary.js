// Finds Electron's binary without importing `electron`, which would start a download when there is none.
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'

const names = { win32: 'electron.exe', darwin: 'Electron.app/Contents/MacOS/Electron' }

/** Path of the binary: ELECTRON_OVERRIDE_DIST_PATH first, then the installed package; undefined if there is none. */
export function findElectron(env, modules, platform = process.platform) {
  const folder = path.join(modules, 'electron')
  const pathFile = path.join(folder, 'path.txt')
  const name = existsSync(pathFile) ? readFileSync(pathFile, 'utf8').trim() : (names[platform] ?? 'electron')
  const binary = path.join(env.ELECTRON_OVERRIDE_DIST_PATH || path.join(folder, 'dist'), name)
  return existsSync(binary) ? binary : undefined
}

export const howToGetElectron = `Electron binary not found. The npm package does not include it. Use one of these options:
  npx install-electron              download it from GitHub into node_modules/electron/dist
  ELECTRON_OVERRIDE_DIST_PATH=DIR   use an unpacked Electron release (electron-v*-linux-x64.zip) in DIR
Only the desktop app needs Electron. You can also open the console in a browser, at the address of any agent.`
