import manifest from '../package.json' with { type: 'json' }

const args = process.argv.slice(2)

// A bundle gets its compile cache from its launcher. Node's default directory is in /tmp, where others can write.
if (import.meta.url.endsWith('.ts'))
  process
    .getBuiltinModule('node:module')
    .enableCompileCache(`${import.meta.dirname}/../node_modules/.cache/compiled`)

// Re-execute before importing the rest of the CLI, so that it is loaded only once.
if (args[0] === 'agent' && ['start', 'init', 'join'].includes(args[1] ?? '')) {
  const { restartWithLowMemory } = await import('./low-memory.ts')
  restartWithLowMemory()
  const { raiseCpuPriority } = await import('./priority.ts')
  raiseCpuPriority()
}

// Even creating `process.stdout` would be a large part of the time that this takes.
if (args[0] === '--version') process.getBuiltinModule('node:fs').writeSync(1, `${manifest.version}\n`)
else {
  // `submarine … | head` closes stdout early, which needs no message. The command is cut short, though, and a job
  // that it follows may still fail. 141 is the code of other programs in that case (SIGPIPE).
  for (const stream of [process.stdout, process.stderr])
    stream.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 141 : 1))

  const { runCommand } = await import('./command.ts')
  const { processTerminal } = await import('./terminal.ts')
  const code = await runCommand(processTerminal(), args)
  if (code !== 0) process.exitCode = code
}
