import type { Command } from 'commander'
import path from 'node:path'
import { Exit, exitCode } from '../../failure.ts'
import { ProgressLine } from '../../output/progress.ts'
import type { Tool } from '../../tool.ts'

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export function moveStoreVerb(agent: Command, tool: Tool): void {
  agent
    .command('move-store')
    .argument('<dir>', 'New or empty directory on a local disk, such as /raid/submarine')
    .description(
      "Move this node's stored files, volumes and caches to another disk\n\nDrain the node first. The agent's service is stopped for the last step, and started again. After an interruption, run the command again to continue.",
    )
    .option('--data <dir>', 'Data directory of the agent', '/var/lib/submarine')
    .action((to: string, { data }: { data: string }) =>
      move(tool, path.resolve(tool.terminal.cwd, data), path.resolve(tool.terminal.cwd, to)),
    )
}

async function move(tool: Tool, data: string, to: string): Promise<void> {
  const { terminal } = tool
  const { moveStore } = await tool.loadAgent()
  const progress = new ProgressLine(terminal, 'Copying')
  const onStep = (text: string) => {
    progress.clear()
    terminal.err(`${text}.\n`)
  }
  const stop = new AbortController()
  const abort = () => stop.abort()
  for (const name of signals) process.once(name, abort)
  try {
    await moveStore({ data, to, signal: stop.signal, onStep, onProgress: progress.update.bind(progress) })
    onStep(`The store directory is now ${to}. If you drained the node, run \`submarine node uncordon NODE\``)
  } catch (error) {
    progress.clear()
    if (!stop.signal.aborted) throw error
    throw new Exit(
      exitCode.interrupted,
      'The move was interrupted, and no data was lost. Run the command again to continue.\n',
    )
  } finally {
    for (const name of signals) process.off(name, abort)
  }
}
