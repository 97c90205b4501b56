import { restartWithLowMemory } from './low-memory.ts'
import { raiseCpuPriority } from './priority.ts'

const startsAgent = process.argv[2] === 'agent' && ['start', 'init', 'join'].includes(process.argv[3] ?? '')
// Re-execute before importing the rest of the CLI, so that it is loaded only once.
if (startsAgent) {
  restartWithLowMemory()
  raiseCpuPriority()
}
const { runCommand } = await import('./command.ts')
const { processTerminal } = await import('./terminal.ts')

// `submarine … | head` closes stdout early, which is not a failure.
for (const stream of [process.stdout, process.stderr])
  stream.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 0 : 1))

const code = await runCommand(processTerminal(), process.argv.slice(2))
if (code !== 0) process.exitCode = code
