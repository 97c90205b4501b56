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

// `submarine … | head` closes stdout early, which needs no message. The command is cut short, though, and a job
// that it follows may still fail. 141 is the code of other programs in that case (SIGPIPE).
for (const stream of [process.stdout, process.stderr])
  stream.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 141 : 1))

const code = await runCommand(processTerminal(), process.argv.slice(2))
if (code !== 0) process.exitCode = code
