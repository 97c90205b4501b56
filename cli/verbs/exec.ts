import { once } from 'node:events'
import type { Command } from 'commander'
import type { Experiment, Task } from '../../contract/api/objects.ts'
import { ShellConnection, type ShellEnd } from '../../contract/api/shell-client.ts'
import type { WindowSize } from '../../contract/workload/shells.ts'
import { taskName } from '../../contract/workload/tasks.ts'
import { learnMembers } from '../connection/open.ts'
import { Exit, exitCode, UsageError } from '../failure.ts'
import { type CommonOptions, connected, type Tool } from '../tool.ts'
import { findRunning, findTask } from './resolve.ts'

interface ExecOptions extends Pick<CommonOptions, 'context'> {
  task?: string
}

const ctrlC = 0x03

/** Adds `experiment exec`, which works like `docker exec` on whichever node runs the task. */
export function execVerb(experiment: Command, tool: Tool): void {
  experiment
    .command('exec <id> [command...]')
    .usage('[options] <id> [-- command...]')
    .description('Run a command or open a shell in a running task')
    .option('-t, --task <task>', 'Task to use, such as worker-0 (required if several are running)')
    .option('--context <name>', 'Context to use (default: the current context)')
    .addHelpText(
      'after',
      '\nExamples:\n' +
        '  submarine experiment exec train\n' +
        '  submarine experiment exec -t worker-1 train -- nvidia-smi -l\n' +
        '  submarine experiment exec train -- tar c /output > output.tar',
    )
    .passThroughOptions()
    .action((id: string, words: string[], _: ExecOptions, verb: Command) => {
      const command = commandOf(verb, words)
      const options = verb.opts<ExecOptions>()
      return connected(tool, options, async (connection) => {
        const found = await findRunning(connection.client, id)
        const task = options.task === undefined ? onlyRunning(found) : findTask(found, options.task)
        await learnMembers(connection)
        const link = { isUp: true }
        const onConnected = (isUp: boolean) => {
          link.isUp = isUp
          tool.terminal.err(
            isUp ? 'Reconnected.\r\n' : 'Connection lost. Reconnecting (press Ctrl-C to exit) …\r\n',
          )
        }
        const shell = new ShellConnection({
          client: connection.client,
          experiment: found.id,
          task: task.id,
          onConnected,
        })
        const { stdin, stdout } = process
        const end =
          stdin.isTTY && stdout.isTTY ? await interactive(shell, command, link) : await piped(shell, command)
        finish(tool, end, taskName(task))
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

function onlyRunning(experiment: Experiment): Task {
  const running = experiment.tasks.filter(({ state }) => state === 'Running')
  const [only] = running
  if (only && running.length === 1) return only
  if (!only)
    throw new UsageError(
      `Experiment ${experiment.name} has no running task (state: ${experiment.state}).`,
      'You can run commands only in a task that is Running.',
    )
  throw new UsageError(
    `Experiment ${experiment.name} has ${running.length} running tasks.`,
    `Choose one with --task ${running.slice(0, 8).map(taskName).join(' | ')}.`,
  )
}

/** The task's terminal becomes this one: every key goes there, Ctrl-C too. */
async function interactive(
  shell: ShellConnection,
  command: string[],
  link: { readonly isUp: boolean },
): Promise<ShellEnd> {
  const { stdin, stdout } = process
  const window = (): WindowSize => ({ columns: stdout.columns || 80, rows: stdout.rows || 24 })
  await shell.open({ command, window: window(), term: process.env.TERM ?? 'xterm-256color' })
  const type = (bytes: Buffer) => {
    if (!link.isUp && bytes.includes(ctrlC)) shell.leave()
    else void shell.send(bytes).catch(() => undefined)
  }
  const resize = () => void shell.resize(window()).catch(() => undefined)
  stdin.setRawMode(true)
  stdin.on('data', type)
  stdout.on('resize', resize)
  const hangUp = () => shell.leave()
  process.once('SIGTERM', hangUp).once('SIGHUP', hangUp)
  try {
    return await shell.follow((_, bytes) => write(stdout, bytes))
  } catch (error) {
    if (!link.isUp)
      throw new Exit(exitCode.unreachable, 'Connection lost. The remote shell will be closed automatically.')
    throw error
  } finally {
    process.off('SIGTERM', hangUp).off('SIGHUP', hangUp)
    stdin.off('data', type)
    stdout.off('resize', resize)
    stdin.setRawMode(false)
    stdin.pause()
  }
}

/** Files and pipes: byte for byte, and stderr apart. Ctrl-C ends what runs there. */
async function piped(shell: ShellConnection, command: string[]): Promise<ShellEnd> {
  const { stdin, stdout, stderr } = process
  await shell.open({ command, window: null })
  let closing: Promise<void> | undefined
  const interrupt = () => void (closing = shell.close())
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt)
  const feeding = feed(shell)
  feeding.catch(() => undefined)
  try {
    const end = await shell.follow((stream, bytes) => write(stream === 'stdout' ? stdout : stderr, bytes))
    return closing ? { ...end, exit_code: exitCode.interrupted } : end
  } catch (error) {
    if (closing) throw new Exit(exitCode.interrupted)
    throw error
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt)
    stdin.destroy()
    // Its connection would be closed under it, and it tried again for long.
    await closing
  }
}

async function feed(shell: ShellConnection): Promise<void> {
  const { stdin } = process
  // A terminal that is asked nothing would keep the command waiting for a key.
  if (!stdin.isTTY) for await (const chunk of stdin) await shell.send(chunk as Buffer)
  await shell.endInput()
}

async function write(to: NodeJS.WriteStream, bytes: Uint8Array): Promise<void> {
  if (!to.write(bytes)) await once(to, 'drain')
}

function finish({ terminal }: Tool, { exit_code: code, reason }: ShellEnd, task: string): void {
  if (reason) terminal.err(`The shell in ${task} was closed: ${reason.message}\n`)
  const given = code ?? exitCode.failure
  if (given !== 0 || reason) throw new Exit(given > 0 && given < 256 ? given : exitCode.failure)
}
