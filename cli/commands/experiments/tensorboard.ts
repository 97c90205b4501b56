import type { Command } from 'commander'
import { print } from '../../output/print.ts'
import { connected, type Tool, verb } from '../../tool.ts'
import { durationOption } from '../options.ts'
import { findExperiment } from './resolve.ts'
import { openNewSession, type OpenOptions } from '../notebooks/session.ts'

interface TensorBoardOptions extends OpenOptions {
  idleTimeout?: number
  memory?: string
  queue?: string
  detach?: boolean
}

export function tensorBoardVerb(parent: Command, tool: Tool): void {
  verb(parent, 'tensorboard', 'Open TensorBoard for one or more experiments')
    .argument('<experiment...>', 'Names or IDs')
    .option(
      '--idle-timeout <duration>',
      'Stop after this long without activity (default: 1h)',
      durationOption,
    )
    .option('--memory <size>', 'Memory for TensorBoard (default: 1Gi)')
    .option('--queue <name>', 'Queue to run TensorBoard in')
    .option('--no-browser', 'Only print the link')
    .option('-d, --detach', 'Print the session ID and exit without waiting')
    .action((refs: string[], options: TensorBoardOptions) =>
      connected(tool, { ...options, wait: !options.detach }, async (connection) => {
        const { idleTimeout: idle_seconds, memory, queue } = options
        const experiments: string[] = []
        for (const ref of refs) experiments.push((await findExperiment(connection.client, ref)).id)
        const body = { experiments, idle_seconds, queue, resources: memory ? { memory } : undefined }
        const session = await connection.client.call('tensorboards.create', { body })
        if (options.detach) return print(tool.terminal, options.output, session, () => `${session.id}\n`)
        await openNewSession(tool.terminal, connection, session, options)
      }),
    )
}
