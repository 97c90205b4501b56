import { type Command, CommanderError } from 'commander'
import manifest from '../package.json' with { type: 'json' }
import { describeFailure, exitCode, exitCodeOf } from './failure.ts'
import { fieldName, optionForField } from './field.ts'
import { loadAgent } from './load-agent.ts'
import { createProgram } from './program.ts'
import type { Terminal } from './terminal.ts'
import { pathOf, withoutSynonyms } from './synonyms.ts'

/** Runs one command, prints any error to the terminal, and returns the exit code. */
export async function runCommand(terminal: Terminal, args: readonly string[]): Promise<number> {
  let verb: Command | undefined
  try {
    const program = await createProgram({ terminal, loadAgent }, manifest.version, args[0])
    program.hook('preAction', (_, called) => void (verb = called))
    await program.parseAsync(withoutSynonyms(program, args), { from: 'user' })
    return exitCode.ok
  } catch (error) {
    // Commander has already printed its message. Help and version are not errors.
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitCode.ok : exitCode.usage
    const nameOf = (field: string) => (verb ? optionForField(verb, field) : fieldName(field))
    terminal.err(describeFailure(error, nameOf, verb && listCommandOf(verb)))
    return exitCodeOf(error)
  }
}

/** Returns the `list` command of a command's group, if it has one. */
function listCommandOf({ parent: group }: Command): string | undefined {
  const list = group?.commands.find((command) => command.name() === 'list')
  return list && `submarine ${pathOf(list)}`
}
