import type { Command } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import type { Experiment } from '../../../contract/api/objects.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import { type Connection, learnMembers } from '../../connection/open.ts'
import { pollExperiment } from '../../connection/watch.ts'
import { Exit, UsageError } from '../../failure.ts'
import { followBuilds } from '../../kernels/follow.ts'
import { RunStatus, savedOutputsText } from '../../output/run-status.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool } from '../../tool.ts'
import { exitOf, orInterrupt, printLogs, requestStop } from '../experiments/follow.ts'
import { attachTerminal, Detached } from './main-terminal.ts'
import { findRunning } from '../experiments/resolve.ts'
import { isOnTerminal, runShell } from './shell.ts'

const keepAliveMs = 5000

/** Adds `attach`, which works like `docker attach`. */
export function attachVerb(parent: Command, tool: Tool): void {
  parent
    .command('attach')
    .argument('<id>', 'Experiment ID or name')
    .description(
      'Attach to the terminal of an interactive experiment\n\nShows the recent output of `submarine run -it`, and takes over from any other terminal. Ctrl-P Ctrl-Q detaches.',
    )
    .option('--context <name>', 'Context to use (default: the current context)')
    .addHelpText('after', '\nExamples:\n  submarine attach train')
    .action((id: string, options: Pick<CommonOptions, 'context'>) =>
      connected(tool, { ...options, wait: true }, async (connection) => {
        const { client } = connection
        const found = await findRunning(client, id)
        if (!found.spec.interactive)
          throw new UsageError(
            `Experiment ${found.name} is not interactive.`,
            `Use \`submarine logs -f ${id}\` to follow it, or \`submarine exec ${id}\` to open a shell.`,
          )
        if (!isOnTerminal()) throw new UsageError('Cannot attach, because stdin or stdout is not a terminal.')
        // This refuses a user without permission at once, even if the experiment is pending.
        await client.call('shells.keep_alive', { params: { experiment: found.id } })
        const code = exitOf(await attachToEnd(tool.terminal, connection, found, { isNew: false }))
        if (code !== 0) throw new Exit(code)
      }),
    )
}

/**
 * Waits for an interactive experiment to start, runs its command on this terminal, and returns the finished
 * experiment. Throws Detached if the user leaves it running. On Ctrl-C or another error, it stops a new experiment and throws.
 */
export async function attachToEnd(
  terminal: Terminal,
  connection: Connection,
  experiment: Experiment,
  { isNew } = { isNew: true },
): Promise<Experiment> {
  const { client } = connection
  const { id } = experiment
  const status = new RunStatus(terminal, client)
  const over = new AbortController()
  const keepAlive = setInterval(() => void sendKeepAlive(client, id, over.signal), keepAliveMs)
  const session = async (signal: AbortSignal) => {
    await learnMembers(connection)
    await followBuilds(terminal, connection, experiment, signal)
    // The log has only the node's notes, such as a file that could not be saved.
    const notes = printLogs(
      status.terminal,
      connection,
      experiment,
      { follow: true },
      'table',
      over.signal,
    ).catch(() => 0)
    const final = await runOnce(status, client, id, signal)
    await notes
    terminal.err(savedOutputsText(final))
    return final
  }
  try {
    return await orInterrupt(session, isNew ? `Stopping ${id}.` : '')
  } catch (error) {
    if (!isNew || error instanceof Detached) throw error
    // If this fails, the cluster stops the experiment when the keep-alive requests end.
    await requestStop(client, id, AbortSignal.timeout(keepAliveMs)).catch(() => undefined)
    throw error
  } finally {
    clearInterval(keepAlive)
    over.abort()
    status.close()
  }
}

async function runOnce(
  status: RunStatus,
  client: Client,
  id: string,
  signal: AbortSignal,
): Promise<Experiment> {
  const until = (isDone?: (now: Experiment) => boolean) =>
    pollExperiment(client, id, status.show, signal, { isDone })
  const started = await until(({ state }) => state === 'Running')
  const [task] = started.tasks
  if (!task || isFinal(started.state)) return started
  if (isOnTerminal()) await attachTerminal(status.terminal, client, task)
  else {
    const { reason } = await runShell(status.terminal, client, task, { program: 'main' })
    if (reason && reason.code !== 'task_ended') status.terminal.err(`\n${reason.message}\n`)
  }
  const after = await until(({ state, tasks }) => state !== 'Running' || tasks[0]?.attempt !== task.attempt)
  if (isFinal(after.state)) return after
  // A preempted task is queued again, but its terminal session is over.
  await requestStop(client, id)
  return until()
}

async function sendKeepAlive(client: Client, experiment: string, signal: AbortSignal): Promise<void> {
  const params = { experiment }
  await client
    .call('shells.keep_alive', {
      params,
      signal: AbortSignal.any([signal, AbortSignal.timeout(keepAliveMs)]),
    })
    // Unlike a write, a read soon fails over from an agent that does not respond.
    .catch(() =>
      client.call('version.get', { signal: AbortSignal.any([signal, AbortSignal.timeout(3 * keepAliveMs)]) }),
    )
    .catch(() => undefined)
}
