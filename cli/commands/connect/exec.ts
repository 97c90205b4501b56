import type { Command } from 'commander'
import type { Experiment, Task } from '../../../contract/api/objects.ts'
import type { ShellEnd } from '../../../contract/api/shell-client.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import { learnMembers } from '../../connection/open.ts'
import { Exit, exitCode, UsageError } from '../../failure.ts'
import { type CommonOptions, connected, type Tool } from '../../tool.ts'
import { findRunning, findTask, preferSession } from '../experiments/resolve.ts'
import { runShell } from './shell.ts'

interface ExecOptions extends Pick<CommonOptions, 'context'> {
  task?: string
}

/** Adds `exec`, which works like `docker exec` on whichever node runs the task. */
export function execVerb(parent: Command, tool: Tool): void {
  parent
    .command('exec')
    .argument('<id>', 'Experiment ID or name')
    .argument('[command...]', 'Command to run (default: a shell)')
    .usage('[options] <id> [-- command...]')
    .description('Run a command or open a shell in a running task')
    .option('--task <task>', 'Task to use, such as worker-0 (required if several are running)')
    .option('-i, --interactive', 'Accepted as in Docker; stdin is connected automatically')
    .option('-t, --tty', 'Accepted as in Docker; a terminal is allocated automatically')
    .option('--context <name>', 'Context to use (default: the current context)')
    .addHelpText(
      'after',
      '\nExamples:\n' +
        '  submarine exec train\n' +
        '  submarine exec --task worker-1 train -- nvidia-smi -l\n' +
        '  submarine exec train -- python < check.py',
    )
    .passThroughOptions()
    .action((id: string, words: string[], _: ExecOptions, verb: Command) => {
      const command = commandOf(verb, words)
      const options = verb.opts<ExecOptions>()
      return connected(tool, options, async (connection) => {
        const found = await findRunning(connection.client, await preferSession(connection.client, id))
        const task = options.task === undefined ? onlyRunning(found) : findTask(found, options.task)
        await learnMembers(connection)
        finish(tool, await runShell(tool.terminal, connection.client, task, { command }), taskName(task))
      })
    })
}

/** Parses the words after the experiment ID: applies our options and returns the command. The `--` is optional. */
export function commandOf(verb: Command, words: string[]): string[] {
  const { operands, unknown } = verb.parseOptions(words)
  const [stray] = unknown
  if (stray === '--help' || stray === '-h') verb.help()
  if (stray !== undefined) verb.error(`error: unknown option '${stray}'`)
  return operands
}

/** Returns the experiment's running task. Throws UsageError if it has none or several. */
export function onlyRunning(experiment: Experiment): Task {
  const running = experiment.tasks.filter(({ state }) => state === 'Running')
  const [only] = running
  if (only && running.length === 1) return only
  if (!only)
    throw new UsageError(
      `Experiment ${experiment.name} has no running task (state: ${experiment.state}).`,
      'This command works only while a task is running.',
    )
  throw new UsageError(
    `Experiment ${experiment.name} has ${running.length} running tasks.`,
    `Choose one with --task ${running.slice(0, 8).map(taskName).join(' | ')}.`,
  )
}

function finish({ terminal }: Tool, { exit_code: code, reason }: ShellEnd, task: string): void {
  if (reason) terminal.err(`The shell in ${task} was closed: ${reason.message}\n`)
  const given = code ?? exitCode.failure
  if (given !== 0 || reason) throw new Exit(given > 0 && given < 256 ? given : exitCode.failure)
}
