import type { Experiment, LogLine } from '../../contract/api/objects.ts'
import { taskName } from '../../contract/workload/tasks.ts'
import { readLogs, type LogQuery } from '../connection/logs.ts'
import { type Connection, learnMembers } from '../connection/open.ts'
import { waitUntilFinal } from '../connection/watch.ts'
import { Exit, exitCode } from '../failure.ts'
import { runtimeOf } from '../output/describe.ts'
import { type Format, printItem } from '../output/print.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'

/**
 * Prints log lines to the stream they came from, prefixed with the task if there are several. Returns their
 * number.
 */
export async function printLogs(
  terminal: Terminal,
  { client }: Connection,
  experiment: Experiment,
  query: LogQuery,
  format: Format = 'table',
  signal?: AbortSignal,
): Promise<number> {
  let lines = 0
  const names = new Map(experiment.tasks.map((t) => [t.id, taskName(t)]))
  const prefix = (line: LogLine) =>
    names.size > 1 && query.task === undefined
      ? terminal.paint('dim', `[${names.get(line.task) ?? line.task}] `)
      : ''
  for await (const line of readLogs(client, experiment, query, signal)) {
    lines++
    if (format === 'table')
      terminal[line.stream === 'stderr' ? 'err' : 'out'](`${prefix(line)}${line.text}\n`)
    else printItem(terminal, format, line, () => '')
  }
  return lines
}

/** Follows an experiment until it finishes, printing state changes to stderr and optionally its logs. */
export async function followToEnd(
  terminal: Terminal,
  connection: Connection,
  experiment: Experiment,
  showLog: boolean,
  limitSeconds?: number,
): Promise<Experiment> {
  await learnMembers(connection)
  const goesOn =
    `Detached. The experiment was not stopped.\nTo follow it again: submarine experiment logs -f ${experiment.id}\n` +
    `To stop it: submarine experiment stop ${experiment.id}`
  const follow = async (signal: AbortSignal) => {
    let last = ''
    const say = (e: Experiment) => {
      const line = stateLine(e)
      // An array has many task changes that produce the same line.
      if (line !== last) terminal.err(terminal.paint('dim', line) + '\n')
      last = line
    }
    const [final] = await Promise.all([
      waitUntilFinal(connection.client, experiment.id, say, signal),
      showLog ? printLogs(terminal, connection, experiment, { follow: true }, 'table', signal) : undefined,
    ])
    return final
  }
  return orInterrupt(follow, goesOn, limitSeconds)
}

export function stateLine(e: Experiment): string {
  const where = e.tasks.flatMap((t) => (t.node ? [`${t.node_name}, ${runtimeOf(t)}`] : []))
  const place = where.length ? ` on ${[...new Set(where)].join('; ')}` : ''
  return plain(`${e.id}: ${e.state}${place}${e.reason ? `: ${failedTasksText(e) ?? e.reason.message}` : ''}`)
}

/** For a multi-task experiment, names the failed tasks and why the first one failed. */
function failedTasksText({ tasks, state, reason }: Experiment): string | undefined {
  const failed = tasks.filter((task) => task.state === 'Failed')
  if (tasks.length < 2 || failed.length === 0) return undefined
  // The experiment's own reason would count them again.
  const why = (state === 'Failed' ? failed[0]?.reason : null) ?? reason
  const more = failed.length > 3 ? ` and ${failed.length - 3} more` : ''
  return `${failed.slice(0, 3).map(taskName).join(', ')}${more} failed. ${why?.message ?? ''}`
}

/** Beyond this Node's timers fire at once. */
const longestTimer = 2 ** 31 - 1

/** Runs a job until Ctrl-C or the time limit in seconds aborts it, and then throws Exit with `message`. */
export async function orInterrupt<T>(
  job: (signal: AbortSignal) => Promise<T>,
  message: string,
  limitSeconds?: number,
): Promise<T> {
  const controller = new AbortController()
  let code: number | undefined
  const stop = (why: number) => {
    code ??= why
    controller.abort()
  }
  const interrupt = () => stop(exitCode.interrupted)
  process.once('SIGINT', interrupt)
  const timer =
    limitSeconds && setTimeout(() => stop(exitCode.waitTimeout), Math.min(limitSeconds * 1000, longestTimer))
  try {
    return await job(controller.signal)
  } catch (error) {
    if (code !== undefined) throw new Exit(code, message)
    // Whatever else still follows must not keep the process alive.
    controller.abort()
    throw error
  } finally {
    clearTimeout(timer)
    process.off('SIGINT', interrupt)
  }
}

/** Returns the exit code for `run` and `--wait`: the failed task's code if there is one. */
export function exitOf(experiment: Experiment): number {
  if (experiment.state === 'Succeeded') return exitCode.ok
  const failed = experiment.tasks.find((t) => t.state === 'Failed' && t.exit_code)
  const code = failed?.exit_code ?? exitCode.failure
  return code > 0 && code < 256 ? code : exitCode.failure
}
