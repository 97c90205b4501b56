import { setTimeout as sleep } from 'node:timers/promises'
import { type Command, Option } from 'commander'
import {
  type AgentLogLine,
  type LogLevel,
  logLevels,
  mostAgentLines,
} from '../../../contract/cluster/agent-log.ts'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { sanitize } from '../../output/sanitize.ts'
import { printItem } from '../../output/print.ts'
import { plain } from '../../output/table.ts'
import { localTime } from '../../output/time.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { orInterrupt } from '../experiments/follow.ts'
import { integerOption } from '../options.ts'

interface LogOptions extends CommonOptions {
  follow?: boolean
  tail?: number
  level: LogLevel
}

const everyMs = 1000

/** Adds `node logs`, which reads an agent's log through the API. */
export function nodeLogVerb(node: Command, tool: Tool): void {
  verb(node, 'logs <name>', "Show the recent logs of a node's agent (admins only)")
    .option('-f, --follow', 'Stream new log lines until interrupted')
    .option('--tail <n>', 'Number of lines to show from the end of the log', integerOption(0, mostAgentLines))
    .addOption(new Option('--level <level>', 'Minimum log level to show').choices(logLevels).default('trace'))
    .action((name: string, options: LogOptions) =>
      connected(tool, options, ({ client }) =>
        orInterrupt((signal) => show(tool.terminal, client, name, options, signal), ''),
      ),
    )
}

async function show(
  terminal: Terminal,
  client: Client,
  name: string,
  { output, follow, tail, level }: LogOptions,
  signal: AbortSignal,
): Promise<void> {
  const params = { node: name }
  const read = async (query: { tail?: number; after?: string }) => {
    const { lines, next } = await client.call('nodes.log', { params, query: { ...query, level }, signal })
    for (const line of lines) printItem(terminal, output, line, () => asText(terminal, line))
    return next
  }
  let after = await read(tail === undefined ? {} : { tail })
  let unreachable = false
  while (follow) {
    await sleep(everyMs, undefined, { signal })
    try {
      after = await read({ after })
      unreachable = false
    } catch (error) {
      // The agent may be restarting, and its startup log is what the user wants to see.
      if (!(error instanceof ProblemError) || error.code !== 'node_unreachable') throw error
      if (!unreachable) terminal.err(terminal.paint('dim', `${plain(error.message)} Retrying …\n`))
      unreachable = true
    }
  }
}

function asText({ paint }: Terminal, { time, level, message, about, stack }: AgentLogLine): string {
  const bad = level === 'error' || level === 'fatal'
  const text = `${level.toUpperCase().padEnd(5)} ${plain(message)}`
  const shown = bad ? paint('red', text) : level === 'warn' ? paint('yellow', text) : text
  const trace = bad && stack ? `${sanitize(stack).replace(/^/gm, '    ')}\n` : ''
  return `${paint('dim', localTime(time))} ${shown}${paint('dim', about && ` ${plain(about)}`)}\n${trace}`
}
