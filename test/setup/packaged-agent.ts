// Builds the agent that test/start.js gives to the tiers with real processes, and prints the path of its CLI.
import { mkdir, rm, symlink } from 'node:fs/promises'
import path from 'node:path'
import { stageAgent } from '../../resources/agent-package/package.ts'

const root = path.join(import.meta.dirname, '../..')
const directory = path.join(root, 'node_modules/.cache/test-agent')
// The console is linked, so that only the tiers that need it build it.
const builtConsole = path.join(root, 'renderer/dist')

await mkdir(builtConsole, { recursive: true })
await rm(directory, { recursive: true, force: true })
await stageAgent(directory, (target) => symlink(builtConsole, target).then(() => new Set()))
console.log(path.join(directory, 'lib/submarine.js'))
