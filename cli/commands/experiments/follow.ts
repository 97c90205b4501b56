import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Experiment } from '../../../contract/api/objects.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import { readLogs, type LogQuery } from '../../connection/logs.ts'
import { type Connection, learnMembers } from '../../connection/open.ts'
import { pollExperiment } from '../../connection/watch.ts'
import { Exit, exitCode } from '../../failure.ts'
import { followBuilds } from '../../kernels/follow.ts'
import { chosenFilesText } from '../../output/chosen-files.ts'
import { LogPrinter } from '../../output/log-printer.ts'
import { type Format, printItem } from '../../output/print.ts'
import { RunStatus, savedOutputsText } from '../../output/run-status.ts'
import { askText } from '../../prompt.ts'
import type { Terminal } from '../../terminal.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import { childLine, nextSteps } from '../../output/children.ts'
import { scriptNotes } from '../../output/defaults.ts'

/**
 * Prints log lines to the stream they came from, prefixed with the task if there are several. Returns their
 * number.
 */
export async function printLogs(
  terminal: Terminal,
  connection: Connection,
  experiment: Experiment,
  query: LogQuery,
  format: Format = 'table',
  signal?: AbortSignal,
): Promise<number> {
  if (experiment.progress) return printChildren(terminal, connection, experiment, { query, format, signal })
  const { client } = connection
  const names = new Map(experiment.tasks.map((t) => [t.id, taskName(t)]))
  const prefix = (task: string) =>
    names.size > 1 && query.task === undefined ? terminal.paint('dim', `[${names.get(task) ?? task}] `) : ''
  const printer = new LogPrinter(terminal, prefix, query.follow)
  let items = 0
  try {
    for await (const line of readLogs(client, experiment, { ...query, live: format === 'table' }, signal))
      if (format === 'table') printer.print(line)
      else {
        items++
        printItem(terminal, format, line, () => '')
      }
  } finally {
    printer.close()
  }
  return items + printer.lines
}

/** Prints the changes of a pipeline's steps or a sweep's trials, and the logs of the steps, one step at a time. */
async function printChildren(
  terminal: Terminal,
  connection: Connection,
  { id, spec }: Experiment,
  {
    query,
    format,
    signal,
    showLog = true,
  }: { query: LogQuery; format?: Format; signal: AbortSignal | undefined; showLog?: boolean },
): Promise<number> {
  const { client } = connection
  const request = (experiment: string) => ({ params: { experiment }, ...(signal && { signal }) })
  const shown = new Map<string, string>()
  const printed = new Set<string>()
  for (let lines = 0; ; await sleep(1000, undefined, { signal })) {
    const flow = await client.call('experiments.get', request(id))
    const { items } = await client.call('experiments.children', request(id))
    for (const child of items) {
      const status = `${child.state} ${child.reason?.code} ${child.value}`
      if (!child.id || child.state === 'Accepted' || shown.get(child.id) === status) continue
      shown.set(child.id, status)
      terminal.err(childLine(flow, child))
      // All trials run the same script.
      if (spec.sweep && !printed.size) {
        printed.add(child.id)
        terminal.err(scriptNotes(terminal, await client.call('experiments.get', request(child.id))))
      }
      if (!showLog || spec.sweep || !child.started_at || printed.has(child.id)) continue
      printed.add(child.id)
      const step = await client.call('experiments.get', request(child.id))
      terminal.err(scriptNotes(terminal, step) + chosenFilesText(step.spec))
      if (step.tasks.length || step.progress)
        lines += await printLogs(terminal, connection, step, query, format, signal)
    }
    if (isFinal(flow.state)) terminal.err(nextSteps(flow, items))
    if (isFinal(flow.state) || !query.follow) return lines
  }
}

/**
 * Follows an experiment until it finishes, printing its progress to stderr and optionally its logs. On a terminal,
 * Ctrl-C asks whether to stop it. Throws Exit after Ctrl-C or the time limit.
 */
export async function followToEnd(
  terminal: Terminal,
  connection: Connection,
  experiment: Experiment,
  log: boolean | Pick<LogQuery, 'earlier'>,
  limitSeconds?: number,
): Promise<Experiment> {
  const { client } = connection
  const { id } = experiment
  const showLog = log !== false
  const query = { follow: true, ...(typeof log === 'object' && log) }
  const status = new RunStatus(terminal, client)
  const over = new AbortController()
  // The experiment reports a failed build itself.
  const builds = showLog && followBuilds(status.terminal, connection, experiment, over.signal).catch(() => {})
  const printing = experiment.progress
    ? printChildren(status.terminal, connection, experiment, { query, signal: over.signal, showLog })
    : showLog && printLogs(status.terminal, connection, experiment, query, 'table', over.signal)
  const following = Promise.all([
    pollExperiment(client, id, status.show, over.signal, { hint: printing || undefined }),
    printing,
    learnMembers(connection),
  ])
  // Following continues while the user is asked, so that no log line is lost.
  const untilEnd = async (signal: AbortSignal) => {
    const [final] = await Promise.race([following, rejectOnAbort(signal)])
    // The end of the build's log shows the cause.
    if (final.reason?.code === 'kernel_failed') await Promise.race([builds, rejectOnAbort(signal)])
    status.terminal.err(savedOutputsText(final))
    return final
  }
  const detached = `Detached. The experiment was not stopped.\nTo follow it again: submarine logs -f ${id}\nTo stop it: submarine stop ${id}`
  try {
    return await orInterrupt(untilEnd, detached, limitSeconds)
  } catch (error) {
    const isCtrlC = error instanceof Exit && error.code === exitCode.interrupted
    if (!isCtrlC || !terminal.interactive || !(await status.pause(() => wantsStop(terminal, id)))) throw error
    await requestStop(client, id)
    status.terminal.err(`Stopping ${id}. Press Ctrl-C to exit without waiting.\n`)
    await orInterrupt(untilEnd, `Detached. ${id} is still stopping.`)
    throw new Exit(exitCode.interrupted)
  } finally {
    over.abort()
    status.close()
  }
}

const rejectOnAbort = (signal: AbortSignal) =>
  new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)))

/** Any other answer, and a second Ctrl-C, detaches, which loses no work. */
async function wantsStop(terminal: Terminal, id: string): Promise<boolean> {
  terminal.err('\n')
  const question = `Stop ${id} (s), or detach and leave it running (d)? [s/D] `
  return /^s(top)?$/i.test(await askText(terminal, question).catch(() => ''))
}

/** Asks the cluster to stop an experiment. It is not an error if the experiment has just finished. */
export async function requestStop(client: Client, id: string, signal?: AbortSignal): Promise<void> {
  try {
    await client.call('experiments.stop', { params: { experiment: id }, ...(signal && { signal }) })
  } catch (error) {
    if (!(error instanceof ProblemError) || error.code !== 'conflict') throw error
  }
}

/** The maximum timer delay in ms. Node fires longer timers immediately. */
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
    if (code !== undefined && !(error instanceof Exit)) throw new Exit(code, message)
    // Abort the remaining streams, which would keep the process alive.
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
