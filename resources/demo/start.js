// `npm run demo`: installs what is missing and starts the demo on the pinned Node.
import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { ensureInstalled } from '../../cli/install.js'
import { become, findNode, orFail } from '../../cli/pinned-node.js'
import { buildConsole } from '../../cli/build-console.js'

const here = path.dirname(fileURLToPath(import.meta.url))

orFail(() => {
  process.chdir(path.join(here, '../..'))
  ensureInstalled()
  buildConsole()
  execFileSync(findNode(), ['resources/cli-installer/build.ts'], { stdio: ['ignore', 'ignore', 'inherit'] })
  become(path.join(here, 'demo.ts'), process.argv.slice(2))
})
