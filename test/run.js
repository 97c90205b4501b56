// Runs a long command (npm run sim, chaos, bench …) on the pinned Node, after installing the npm packages and, with
// --setup or CI=true, the Debian packages.
import { ensureInstalled } from '../cli/install.js'
import { become, orFail } from '../cli/pinned-node.js'
import { installPackages, installUv, pinPython, systemPackages, wantsSetup } from './setup/packages.js'

orFail(() => {
  const [file, ...args] = process.argv.slice(2)
  if (!file) throw new Error('Usage: node test/run.js FILE [--setup] [args…]')
  // The Raft benchmark compares with etcd.
  if (wantsSetup(args))
    installPackages([...systemPackages, 'etcd-server', 'etcd-client'], args.includes('--setup'))
  ensureInstalled()
  pinPython()
  if (['bench/main.ts', 'test/chaos/main.ts'].includes(file)) installUv()
  become(
    file,
    args.filter((arg) => arg !== '--setup'),
  )
})
