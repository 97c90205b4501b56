import type { Command } from 'commander'
import { findSubcommand } from '../../synonyms.ts'
import type { Tool } from '../../tool.ts'

/** The text of `submarine help scripting`. */
export const scriptingHelp = `Environment variables:
  SUBMARINE_ADDRESS           Agent addresses to use instead of a saved login
  SUBMARINE_TOKEN             API token to use instead of a saved login
  SUBMARINE_CA                Path of the cluster's CA certificate
  SUBMARINE_CONFIG            File that stores logins
                              (default: ~/.config/submarine/config.json)
  SUBMARINE_PATIENCE_SECONDS  Seconds to wait for an agent or a leader
                              (default: 15, or 300 while following or waiting)
  NO_COLOR                    Disable coloured output

Exit codes:
  0    Success
  1    Failure
  2    Invalid usage or spec
  3    Not found
  4    Not logged in, or permission denied
  5    Conflict
  6    Cluster or node unreachable
  124  Timed out while waiting
  130  Interrupted
  141  Output closed early, such as by \`| head\`
  \`run\` and \`experiment submit --wait\` exit with the task's exit code.`

/** Formats the top-level help, with one line for each command. */
export function overview({ commands }: Command): string {
  const lines = commands.map((command, at) => {
    const section = command.helpGroup() === commands[at - 1]?.helpGroup() ? '' : command.helpGroup()
    return section.padEnd(10) + command.name().padEnd(14) + summaryOf(command)
  })
  return `Usage: submarine [--version] <command> [--help]
${lines.join('\n')}

Example: submarine run --gpu 1 -- python train.py
For environment variables and exit codes, run \`submarine help scripting\`.
`
}

/**
 * Adds `help COMMAND...`. Commander's built-in help command reads only the first word and does not report unknown
 * ones.
 */
export function helpVerb(program: Command, { terminal }: Tool): void {
  program
    .helpCommand(false)
    .command('help [command...]')
    .description('Show help for a command')
    .action((words: string[]) => {
      if (words[0] === 'scripting') return terminal.out(`${scriptingHelp}\n`)
      let command: Command = program
      for (const word of words) {
        const below = findSubcommand(command, word)
        if (!below) command.error(`error: unknown command '${word}'`)
        command = below
      }
      command.help()
    })
}

/** Returns the first line of a command's description, which is all that command lists show. */
export const summaryOf = (command: Command): string => command.description().split('\n')[0] ?? ''

/** Describes the arguments that a group's subcommands share, by argument name. Existing descriptions stay. */
export function describeArguments(group: Command, descriptions: Readonly<Record<string, string>>): void {
  for (const argument of group.commands.flatMap((command) => command.registeredArguments))
    argument.description ||= descriptions[argument.name()] ?? ''
}
