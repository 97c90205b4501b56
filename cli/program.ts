import { Command, Option } from 'commander'
import { commandTable } from './command-table.ts'
import { findSubcommand, pathOf } from './synonyms.ts'
import type { Tool } from './tool.ts'
import { overview, summaryOf } from './commands/help/help.ts'

const entries = Object.entries(commandTable).flatMap(([section, loaders]) =>
  Object.entries(loaders).map(([path, load]) => ({ section, words: path.split(' '), load })),
)

/**
 * Builds the command tree. If `first`, the first word of the command line, names a command, only that command is
 * loaded. Help, completion, synonyms and suggestions get the whole tree.
 */
export async function createProgram(tool: Tool, version: string, first = ''): Promise<Command> {
  const program = new Command('submarine')
    .description('Run machine learning experiments on a cluster of your own servers')
    .version(version, '-V, --version', 'Show the version')
    .helpOption('-h, --help', 'Show help')
    .helpCommand('help [command]', 'Show help for a command')
    .configureHelp({ subcommandDescription: summaryOf })
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({
      writeOut: tool.terminal.out,
      writeErr: tool.terminal.err,
      outputError: (text, write) => write(rewordError(program, text)),
    })
  const named = entries.filter(({ words }) => words[0] === first)
  const needed = named.length && !['help', 'completion'].includes(first) ? named : entries
  for (const { section, words, load } of needed) {
    const parent = program.commands.find((command) => command.name() === words[0])
    const add = await load()
    add(parent ?? program.commandsGroup(section), tool)
  }
  applyConventions(program, program.name())
  // This comes last, so that the commands do not inherit it.
  return program.configureHelp({ subcommandDescription: summaryOf, formatHelp: overview })
}

/** Shortens Commander's error messages, and suggests commands from other groups, which Commander does not. */
function rewordError(program: Command, text: string): string {
  const [, word] = /^error: unknown command '(.*?)'/.exec(text) ?? []
  const [first, second] = program.args
  const isFirstWord = word === (first === 'help' ? second : first)
  const meant = word && isFirstWord && suggestCommand(program, word)
  if (meant) return `error: unknown command '${word}'\n(Did you mean ${meant}?)\n`
  return text
    .replace(/^(error: unknown option '--json')\n/, '$1\n(Did you mean -o json?)\n')
    .replace(/^error: command-argument value '(.*)' is invalid for argument '(.*?)'\./s, "error: $2 '$1':")
    .replace(/^error: option '(?:-\w, )?(--[\w-]+).*?' argument '(.*)' is invalid\./s, "error: $1 '$2':")
    .replace("': Allowed choices are ", "': expected one of ")
}

/**
 * Finds the most likely command for an unknown first word: `exp` means `experiment`, `why` means `experiment
 * why`.
 */
function suggestCommand({ commands }: Command, word: string): string | undefined {
  const verbs = commands.flatMap((group) => findSubcommand(group, word) ?? [])
  // A subject comes before a verb: `usage` means `cluster usage`, not `experiment usage`.
  const subject = verbs.find((verb) => verb.commands.length || pathOf(verb) === 'cluster usage')
  const begun = commands.filter((command) => word.length > 2 && command.name().startsWith(word))
  const ofExperiment = verbs.find((verb) => verb.parent?.name() === 'experiment')
  const meant = subject ?? (begun.length === 1 ? begun[0] : (ofExperiment ?? verbs[0]))
  return meant && pathOf(meant)
}

/** Marks required options in the help, and makes every usage error point to the command's help page. */
function applyConventions(command: Command, name: string): void {
  command.showHelpAfterError(`hint: See \`${name} --help\`.`)
  for (const option of command.options) if (option.mandatory) option.description += ' (required)'
  const has = (flag: string) => command.options.some(({ long }) => long === flag)
  // Accept the flag that names the default, so that users need not remember which commands wait.
  if (has('--detach') && !has('--wait'))
    command.addOption(new Option('--wait').conflicts('detach').hideHelp())
  if (has('--wait') && !has('--detach'))
    command.addOption(new Option('-d, --detach').conflicts('wait').hideHelp())
  for (const below of command.commands) applyConventions(below, `${name} ${below.name()}`)
}
