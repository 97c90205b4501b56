// Finds Electron's binary without importing `electron`, which would start a download when there is none.
import { existsSync, readFileSync, statSync } from 'node:fs'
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

/** Returns why Electron cannot open a window for this user, or undefined if it can. */
export function whyNotRunnable(env, platform, uid) {
  if (platform !== 'linux') return undefined
  const instead = 'You can also run `npm run demo`, and open the console in a browser.'
  if (uid === 0)
    return `Cannot start the desktop app as root, because Chromium's sandbox refuses that. Run it as a normal user.\n${instead}`
  if (!env.DISPLAY && !env.WAYLAND_DISPLAY)
    return `Cannot start the desktop app: DISPLAY and WAYLAND_DISPLAY are not set. Run it on a desktop.\n${instead}`
  return undefined
}

/** Explains an exit of Electron. Without a usable sandbox, Chromium aborts before any of the app's code runs. */
export function crashAdvice(electron, code, signal) {
  const ended = `Electron exited with ${signal ?? `code ${code}`}. See the lines above.`
  const helper = path.join(path.dirname(electron), 'chrome-sandbox')
  const stats = statSync(helper, { throwIfNoEntry: false })
  if (!signal || !stats || (stats.uid === 0 && stats.mode & 0o4000)) return ended
  const quoted = `'${helper.replaceAll("'", "'\\''")}'`
  return `${ended}
If they mention the sandbox, this system restricts user namespaces, as Ubuntu 24.04 does. Run this once, and try again:
  sudo chown root ${quoted} && sudo chmod 4755 ${quoted}`
}
