// Installs what a test tier needs, then runs it.
//
//   npm test [-- FILTER]                        unit and in-process tests
//   npm run test:system [-- --full | FILTER]    real agents, Docker Engines and a browser; either argument adds the slow tests
//   npm run test:interop [-- NAME… | --quick]   other projects' programs against ours; the default is every suite
//   npm run test:proofs [-- FILTER]             long simulations and the model check
//   npm run smoke:electron                      the desktop app in Electron; with --required, a skipped test fails
//
// --setup (or CI=true) installs missing Debian packages, as root. All other arguments go to Vitest.
import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildConsole } from '../cli/build-console.js'
import { ensureInstalled } from '../cli/install.js'
import { become, findNode, findScript, orFail } from '../cli/pinned-node.js'
import { findElectron, howToGetElectron } from '../main/electron-binary.js'
import { chooseSuites } from './interop/suites.js'
import { installPackages, installUv, pinPython, systemPackages, wantsSetup } from './setup/packages.js'

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)))
const without = (args, flag) => args.filter((arg) => arg !== flag)

/** For each tier: its Debian packages, whether it needs the built console, and Vitest's arguments. */
const tiers = {
  unit: (args) => ({ packages: ['git', 'openssl'], vitest: ['--project', 'unit', ...args] }),
  system: (args) => {
    const isQuick = args.every((arg) => arg.startsWith('-') && arg !== '--full')
    return {
      packages: systemPackages,
      console: true,
      env: isQuick ? { SUBMARINE_TEST_QUICK: '1' } : {},
      vitest: [
        '--project',
        'system',
        ...(isQuick ? [] : ['--project', 'extended']),
        ...without(args, '--full'),
      ],
    }
  },
  interop: (args) => {
    const { suites, rest } = chooseSuites(args)
    return {
      // Downloading uv needs Python.
      packages: ['python3-venv', ...suites.flatMap((suite) => suite.debian ?? [])],
      alwaysInstall: true,
      console: suites.some((suite) => suite.console),
      env: args.includes('--quick') ? { SUBMARINE_TEST_QUICK: '1' } : {},
      vitest: ['--project', 'interop', ...rest],
    }
  },
  proofs: (args) => ({ packages: [], vitest: ['--project', 'proofs', ...args] }),
  electron: (args) => ({
    packages: systemPackages,
    console: true,
    env: args.includes('--required') ? { CI: 'true' } : {},
    vitest: ['--project', 'electron', ...without(args, '--required')],
  }),
}

/** Builds the agent as users install it, which starts much faster than the source. Returns the path of its CLI. */
function packageAgent() {
  process.stderr.write('Building the agent …\n')
  return execFileSync(findNode(), ['test/setup/packaged-agent.ts'], { encoding: 'utf8' }).trim()
}

orFail(() => {
  const [name, ...args] = process.argv.slice(2)
  if (!Object.hasOwn(tiers, name))
    throw new Error(`Usage: node test/start.js ${Object.keys(tiers).join('|')} [args…]`)
  process.chdir(root)
  const tier = tiers[name](without(args, '--setup'))
  if (tier.alwaysInstall || wantsSetup(args)) installPackages(tier.packages, args.includes('--setup'))
  ensureInstalled()
  pinPython()
  // Some hub proxies recommend a huge value, with which httpcore2 raises OverflowError.
  if (Number(process.env.HF_HUB_ETAG_TIMEOUT) > 86_400) process.env.HF_HUB_ETAG_TIMEOUT = '86400'
  if (
    name === 'electron' &&
    process.env.ELECTRON_OVERRIDE_DIST_PATH &&
    !findElectron(process.env, 'node_modules')
  )
    throw new Error(howToGetElectron)
  if (tier.console) buildConsole()
  if (name === 'system' || name === 'interop') {
    installUv()
    process.env.SUBMARINE_TEST_CLI ??= packageAgent()
  }
  Object.assign(process.env, tier.env)
  become(findScript('vitest'), ['run', ...tier.vitest])
})
