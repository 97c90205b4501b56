import type { Command } from 'commander'
import { createProgram } from '../../../cli/program.ts'
import { processTerminal } from '../../../cli/terminal.ts'
import { scriptingHelp } from '../../../cli/commands/help/help.ts'
import { code, escaped, page, table } from './markdown.ts'

const commonFlags = ['-h, --help', '-o, --output <format>', '--context <name>']
const fenced = (text: string) => text && `\`\`\`text\n${text}\n\`\`\``
/** Commander quotes choices and defaults. */
const prose = (text: string) =>
  escaped(
    text.replaceAll(
      /(`[^`]*`)|"([^"`]+)"/g,
      (_, codeSpan?: string, quoted?: string) => codeSpan ?? code(quoted ?? ''),
    ),
  )

/** Returns the text that a command adds to its help, such as examples. */
function notesOf(command: Command): string {
  let notes = ''
  command
    .configureHelp({ formatHelp: () => '' })
    .configureOutput({ writeOut: (text) => void (notes += text) })
    .outputHelp()
  return notes.trim()
}

/** Describes a command and all commands below it. */
function sectionsOf(command: Command, words: readonly string[]): string[] {
  const help = command.createHelp()
  const below = help.visibleCommands(command).filter((one) => one.name() !== 'help')
  if (!words.length) below.sort((a, b) => a.name().localeCompare(b.name(), 'en'))
  const options = help.visibleOptions(command).filter(({ flags }) => !commonFlags.includes(flags))
  const link = (name: string) => `[${code(name)}](#${[...words, name].join('-')})`
  return [
    words.length ? `${'#'.repeat(words.length + 1)} ${words.join(' ')}` : '',
    escaped(command.description()),
    fenced(help.commandUsage(command)),
    table(
      ['Argument or option', 'Description'],
      [
        ...help
          .visibleArguments(command)
          .map((one) => [code(one.name()), prose(help.argumentDescription(one))]),
        ...options.map((one) => [code(one.flags), prose(help.optionDescription(one))]),
      ],
    ),
    fenced(words.length ? notesOf(command) : scriptingHelp),
    table(
      ['Command', 'Description'],
      below.map((one) => [link(one.name()), escaped(help.subcommandDescription(one))]),
    ),
    ...below.flatMap((one) => sectionsOf(one, [...words, one.name()])),
  ]
}

const tool = {
  terminal: processTerminal(),
  loadAgent: () => Promise.reject(new Error('Help needs no agent.')),
}
const program = await createProgram(tool, '0')

export function cliPage(): string {
  return page(
    'CLI reference',
    'Every command takes `--help`. Most also take `-o json` or `-o yaml` for scripts, and `--context NAME` to use another saved login. To get the CLI, see [Install the CLI](../guide/install.md).',
    ...sectionsOf(program, []),
  )
}
