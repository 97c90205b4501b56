import { realpath, stat } from 'node:fs/promises'
import path from 'node:path'
import type { Command } from 'commander'
import type { Experiment, Task } from '../../../contract/api/objects.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { type Connection, learnMembers } from '../../connection/open.ts'
import { copySavedOutputs } from '../../copy/saved-outputs.ts'
import { Tally } from '../../copy/tally.ts'
import { meansContents, TaskFiles } from '../../copy/task-files.ts'
import { UsageError } from '../../failure.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool } from '../../tool.ts'
import { localName, withSlashes } from '../../../client/transfer/local-files.ts'
import { onlyRunning } from './exec.ts'
import { orInterrupt } from '../experiments/follow.ts'
import { findResult, findRunning, findTask, preferSession } from '../experiments/resolve.ts'

interface CpOptions extends Pick<CommonOptions, 'context'> {
  task?: string
}

/** A path in an experiment. */
interface Remote {
  readonly experiment: string
  readonly path: string
}

const help = `
Relative paths in an experiment start at its working directory. DIR/. copies
the contents of a directory. If the experiment has finished, or you have only
read access, the files come from its saved outputs.

Examples:
  submarine cp train:checkpoints/best.pt .
  submarine cp train:/output ./results
  submarine cp config.yaml train:/code/`

export function cpVerb(program: Command, tool: Tool): void {
  program
    .command('cp')
    .description('Copy files between an experiment and this machine')
    .argument('<source>', 'Local path or EXPERIMENT:PATH')
    .argument('<destination>', 'Local path or EXPERIMENT:PATH')
    .option('--task <task>', 'Task to use, such as worker-0 (required if several are running)')
    .option('--context <name>', 'Context to use (default: the current context)')
    .addHelpText('after', help)
    .action((source: string, destination: string, options: CpOptions) => {
      const from = remoteOf(source)
      const to = remoteOf(destination)
      const { terminal } = tool
      refuseTilde(to)
      if (from && !to)
        return connected(tool, options, (via) => download(terminal, via, from, destination, options))
      if (to && !from) return connected(tool, options, (via) => upload(terminal, via, source, to, options))
      throw new UsageError(
        'Exactly one of the two paths must be in an experiment, written as EXPERIMENT:PATH.',
        'Start a local path that contains a colon with ./',
      )
    })
}

/** Parses `EXPERIMENT:PATH`. Returns undefined for a local path, including one with a Windows drive letter. */
export function remoteOf(given: string, platform = process.platform): Remote | undefined {
  const [, experiment, rest = ''] = /^([A-Za-z0-9][\w.-]*):(.*)$/s.exec(given) ?? []
  const isDrive = experiment?.length === 1 && (platform === 'win32' || rest.startsWith('\\'))
  return experiment === undefined || isDrive
    ? undefined
    : { experiment, path: withSlashes(rest, platform) || '.' }
}

/** No shell expands the path. A directory named `~` would invite `rm -r ~`, which deletes the home volume's files. */
function refuseTilde(remote: Remote | undefined): void {
  if (!remote || !/^~(\/|$)/.test(remote.path)) return
  throw new UsageError(
    `Cannot copy ${remote.experiment}:${remote.path}: "~" is not expanded in an experiment.`,
    `Use an absolute path. To show the home directory, run \`submarine exec ${remote.experiment} -- printenv HOME\`.`,
  )
}

async function upload(
  terminal: Terminal,
  connection: Connection,
  source: string,
  to: Remote,
  options: CpOptions,
) {
  const local = path.resolve(terminal.cwd, source)
  const stats = await stat(local).catch(() => undefined)
  if (!stats) throw new UsageError(`Cannot copy ${source}: no such file or directory.`)
  const found = await findRunning(connection.client, await preferSession(connection.client, to.experiment))
  const contentsOnly = stats.isDirectory() && meansContents(source.replaceAll(path.sep, '/'))
  await copy(terminal, connection, taskOf(found, options), (files) =>
    files.upload(local, contentsOnly, to.path),
  )
}

async function download(
  terminal: Terminal,
  connection: Connection,
  from: Remote,
  given: string,
  options: CpOptions,
) {
  // A name means the newest experiment, so that a finished run's outputs are not mistaken for an older run's files.
  const found = await findResult(
    terminal,
    connection.client,
    await preferSession(connection.client, from.experiment),
  )
  const destination = await destinationFor(terminal, from.path, given)
  const tasks = options.task === undefined ? found.tasks : [findTask(found, options.task)]
  if (found.saving)
    throw new ProblemError('conflict', `${found.id} has exited, and is still saving its outputs.`, {
      hint: `Try again when it has finished. To see the progress: submarine experiment get ${found.id}`,
    })
  if (tasks.some(({ state }) => state === 'Running'))
    try {
      refuseTilde(from)
      return await copy(terminal, connection, taskOf(found, options), (files) =>
        files.download(from.path, destination),
      )
    } catch (error) {
      if (!(error instanceof ProblemError) || !['forbidden', 'unsupported'].includes(error.code)) throw error
      terminal.err(`${error.message}\nCopying from the saved outputs instead, which may be out of date.\n`)
    }
  const task = options.task === undefined ? undefined : tasks[0]?.id
  await copySavedOutputs(terminal, connection, { experiment: found, task, path: from.path }, destination)
}

const taskOf = (found: Experiment, { task }: CpOptions): Task =>
  task === undefined ? onlyRunning(found) : findTask(found, task)

async function copy(
  terminal: Terminal,
  connection: Connection,
  task: Task,
  job: (files: TaskFiles) => Promise<boolean>,
) {
  await learnMembers(connection)
  const tally = new Tally(terminal)
  const run = (signal: AbortSignal) => job(new TaskFiles(connection.client, task, tally, signal))
  tally.finish(await orInterrupt(run, 'Copy interrupted.').finally(() => tally.clear()))
}

/** Returns the local path of the copy. It is inside `given` if that is a directory or ends with a slash. */
async function destinationFor({ cwd }: Terminal, source: string, given: string): Promise<string> {
  const local = path.resolve(cwd, given)
  const existing = await stat(local).catch(() => undefined)
  if (given === '-' || (existing && !existing.isDirectory() && !existing.isFile()))
    throw new UsageError(
      `Cannot copy to ${given}: the destination must be a file or a directory.`,
      'To print a file, run `submarine exec EXPERIMENT -- cat PATH`.',
    )
  const real = existing ? await realpath(local) : local
  const endsInSlash = given.endsWith('/') || given.endsWith(path.sep)
  const isInside = (existing?.isDirectory() ?? endsInSlash) && !meansContents(source)
  return isInside ? path.join(real, localName(path.posix.basename(source))) : real
}
