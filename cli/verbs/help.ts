import type { Command } from 'commander'
import { findSubcommand } from '../synonyms.ts'

/**
 * Adds `help COMMAND...`. Commander's built-in help command reads only the first word and does not report unknown
 * ones.
 */
export function helpVerb(program: Command): void {
  program
    .helpCommand(false)
    .command('help [command...]')
    .description('Show help for a command')
    .action((words: string[]) => {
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
