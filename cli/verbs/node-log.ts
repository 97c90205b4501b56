import { setTimeout as sleep } from 'node:timers/promises'
import { type Command, Option } from 'commander'
import {
  type AgentLogLine,
  type LogLevel,
  logLevels,
  mostAgentLines,
} from '../../contract/cluster/agent-log.ts'
import type { Client } from '../../contract/api/client.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { harmless } from '../output/harmless.ts'
import { printItem } from '../output/print.ts'
import { plain } from '../output/table.ts'
import { localTime } from '../output/time.ts'
import type { Terminal } from '../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../tool.ts'
import { orInterrupt } from './follow.ts'
import { wholeOption } from './options.ts'

interface LogOptions extends CommonOptions {
  follow?: boolean
  tail?: number
  level: LogLevel
}

const everyMs = 1000

/** What an agent says of itself, without a way to its host. */
export function nodeLogVerb(node: Command, tool: Tool): void {
  verb(node, 'logs <name>', 'what its agent wrote of late; only for admins')
    .option('-f, --follow', 'go on until you stop it')
    .option('--tail <n>', 'only the last lines', wholeOption(0, mostAgentLines))
    .addOption(
      new Option('--level <level>', 'only lines at least so bad').choices(logLevels).default('trace'),
    )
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
  let silent = false
  while (follow) {
    await sleep(everyMs, undefined, { signal })
    try {
      after = await read({ after })
      silent = false
    } catch (error) {
      // It may be starting again, and that is what one wants to see.
      if (!(error instanceof ProblemError) || error.code !== 'node_unreachable') throw error
      if (!silent) terminal.err(terminal.paint('dim', `${plain(error.message)}; waiting for it\n`))
      silent = true
    }
  }
}

function asText({ paint }: Terminal, { time, level, message, about, stack }: AgentLogLine): string {
  const bad = level === 'error' || level === 'fatal'
  const said = `${level.toUpperCase().padEnd(5)} ${plain(message)}`
  const shown = bad ? paint('red', said) : level === 'warn' ? paint('yellow', said) : said
  const trace = bad && stack ? `${harmless(stack).replace(/^/gm, '    ')}\n` : ''
  return `${paint('dim', localTime(time))} ${shown}${paint('dim', about && ` ${plain(about)}`)}\n${trace}`
}
