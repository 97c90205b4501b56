// `npm run desktop`: installs what is missing, builds the app and opens it.
import { spawn, spawnSync } from 'node:child_process'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildConsole } from '../../cli/build-console.js'
import { ensureInstalled } from '../../cli/install.js'
import { findNode, orFail } from '../../cli/pinned-node.js'
import { crashAdvice, findElectron, howToGetElectron, whyNotRunnable } from '../../main/electron-binary.js'

const root = fileURLToPath(new URL('../..', import.meta.url))
const modules = path.join(root, 'node_modules')
const succeeds = (script) => spawnSync(findNode(), [script], { cwd: root, stdio: 'inherit' }).status === 0

orFail(() => {
  const refusal = whyNotRunnable(process.env, process.platform, process.getuid?.())
  if (refusal) throw new Error(refusal)
  ensureInstalled()
  if (!findElectron(process.env, modules) && !process.env.ELECTRON_OVERRIDE_DIST_PATH) {
    console.error('Downloading Electron …')
    succeeds('node_modules/electron/install.js')
  }
  const electron = findElectron(process.env, modules)
  if (!electron) throw new Error(howToGetElectron)
  buildConsole()
  if (!succeeds('main/build.js')) throw new Error('The app could not be built. See the lines above.')

  // Some editors set this variable in their terminals. Electron would then run as plain Node.js.
  const env = { ...process.env, ELECTRON_RUN_AS_NODE: undefined }
  const child = spawn(electron, [root, ...process.argv.slice(2)], { stdio: 'inherit', env })
  child.on('error', (error) => {
    console.error(`Failed to start Electron: ${error.message}`)
    process.exit(1)
  })
  child.on('exit', (code, signal) => {
    if (code !== 0 && !child.killed) console.error(crashAdvice(electron, code, signal))
    process.exit(code ?? 1)
  })
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal))
})
