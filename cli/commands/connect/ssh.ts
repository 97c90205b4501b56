import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { type Command, Option } from 'commander'
import { ProblemError } from '../../../contract/api/problem.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import { learnMembers } from '../../connection/open.ts'
import { Exit, exitCode, UsageError } from '../../failure.ts'
import { hostSuffix, sshSettings, writeSshConfig } from '../../ssh/config.ts'
import { connected, type Tool } from '../../tool.ts'
import { commandOf, onlyRunning } from './exec.ts'
import { findRunning, findTask, preferSession } from '../experiments/resolve.ts'

interface SshOptions {
  task?: string
  context?: string
  config?: boolean
  stdio?: boolean
}

const examples = `
Examples:
  submarine ssh my-notebook
  submarine ssh --config
  rsync -a data/ my-notebook.submarine:data/
  ssh -L 6006:localhost:6006 train+worker-1.submarine`

export function sshVerb(parent: Command, tool: Tool): void {
  parent
    .command('ssh')
    .argument('[id]', 'ID or name of a running session, experiment or replica')
    .argument('[command...]', 'Command to run (default: a shell)')
    .description(
      'Connect to a running task with SSH\n\nThe image needs no SSH server, and you need no SSH key.',
    )
    .option('--task <task>', 'Task to use, such as worker-0 (required if several are running)')
    .option('--config', 'Add the hosts NAME.submarine to ~/.ssh/config, for ssh, scp, rsync and VS Code')
    .option('--context <name>', 'Context to use (default: the current context)')
    .addOption(new Option('--stdio', 'Speak SSH on stdin and stdout, as a ProxyCommand').hideHelp())
    .addHelpText('after', examples)
    .passThroughOptions()
    .action(async (id: string | undefined, words: string[], _: SshOptions, verb: Command) => {
      const command = commandOf(verb, words)
      const options = verb.opts<SshOptions>()
      if (options.config) {
        const file = await writeSshConfig(tool.terminal, options.context)
        return tool.terminal.out(`Updated ${file}. To connect: ssh ${id ?? 'NAME'}${hostSuffix}\n`)
      }
      if (!id) throw new UsageError('No session or experiment specified.', 'Specify its name or ID.')
      return ssh(tool, id, command, options)
    })
}

function ssh(tool: Tool, host: string, command: string[], options: SshOptions): Promise<void> {
  const [id = '', named = options.task] = host.replace(/\.submarine$/, '').split('+')
  return connected(tool, options, async (connection) => {
    const { client } = connection
    const found = await findRunning(client, await preferSession(client, id))
    const task = named === undefined ? onlyRunning(found) : findTask(found, named)
    const body = { action: 'experiment:exec', object: { kind: 'experiment', id: found.id } } as const
    if (!(await client.call('auth.can_i', { body })).allowed)
      throw new ProblemError('forbidden', `You need write access to ${found.name} to connect to it.`)
    if (!options.stdio) return runClient(tool, `${found.id}+${taskName(task)}${hostSuffix}`, command, options)
    await learnMembers(connection)
    const { serveSsh } = await import('../../ssh/server.ts')
    await serveSsh({ connection, task, startsAtHome: !!found.spec.home && !found.spec.code })
  })
}

async function runClient(
  { terminal }: Tool,
  host: string,
  command: string[],
  { context }: SshOptions,
): Promise<void> {
  const args = [...sshSettings(context).flatMap((setting) => ['-o', setting]), '--', host, ...command]
  const child = spawn('ssh', args, { stdio: 'inherit', env: terminal.env })
  await once(child, 'close').catch(() => {
    throw new UsageError('ssh not found.', "Install OpenSSH's client, or use `submarine exec`.")
  })
  if (child.exitCode !== 0) throw new Exit(child.exitCode ?? exitCode.failure)
}
