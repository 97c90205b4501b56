import { type Command, type CommandOptions, Option } from 'commander'
import { formatDuration } from '../contract/grammar/duration.ts'
import { refreshCa } from './connection/refresh-ca.ts'
import { refreshMembers } from './connection/refresh-members.ts'
import { type Connection, openConnection } from './connection/open.ts'
import type { AgentModule } from './agent-module.ts'
import { type Format, formats } from './output/print.ts'
import type { Terminal } from './terminal.ts'

/** The dependencies that every command receives. */
export interface Tool {
  readonly terminal: Terminal
  /** Loads the agent on demand. Only the entry point may import it. */
  readonly loadAgent: () => Promise<AgentModule>
}

/** The options of every command that calls a cluster. */
export interface CommonOptions {
  output: Format
  context?: string
  local?: boolean
}

/** Adds a command that calls the cluster, with --output and --context. */
export function verb(parent: Command, usage: string, summary: string, options?: CommandOptions): Command {
  return withOutput(parent.command(usage, options).description(summary)).option(
    '--context <name>',
    'Context to use (default: the current context)',
  )
}

/** Adds a read-only command, which also has --local. */
export const readVerb = (parent: Command, usage: string, summary: string): Command =>
  verb(parent, usage, summary).option(
    '--local',
    "Read one agent's local state, which may be stale, even if there is a leader",
  )

/** The query parameter that `--local` stands for. */
export const consistencyOf = ({ local }: Pick<CommonOptions, 'local'>): { consistency?: 'local' } =>
  local ? { consistency: 'local' } : {}

export const withOutput = (command: Command): Command =>
  command.addOption(new Option('-o, --output <format>', 'Output format').choices(formats).default('table'))

/** Options that make a command long-running. Such a command retries for longer, to survive node restarts. */
interface Following {
  readonly wait?: boolean
  readonly waitTimeout?: number
  readonly follow?: boolean
}
const followTimeoutMs = 5 * 60_000

/** Runs a job with a connection to the cluster, and closes the connection afterwards. */
export async function connected<T>(
  tool: Tool,
  options: Pick<CommonOptions, 'context' | 'local'> & Following,
  job: (connection: Connection) => Promise<T>,
): Promise<T> {
  const follows = options.wait || options.waitTimeout !== undefined || options.follow
  const connection = await openConnection(
    tool.terminal,
    options.context,
    follows ? followTimeoutMs : undefined,
  )
  try {
    const done = await job(connection)
    if (options.local) tool.terminal.err(ageLine(connection.transport.copyAge))
    // The old CA still works, so a failure here can wait for the next command.
    await refreshCa(tool.terminal, connection).catch(() => undefined)
    const { addresses, answering } = connection.transport
    // Save the responding agent first, so that the next command does not wait for an unreachable one.
    if (answering !== addresses[0]) await refreshMembers(tool.terminal, connection).catch(() => undefined)
    return done
  } finally {
    connection.transport.close()
  }
}

function ageLine(age: number | 'unknown' | undefined): string {
  if (typeof age === 'number') return `Local state as of ${formatDuration(age)} ago.\n`
  return 'Local state of unknown age: the agent has had no leader since it started.\n'
}
