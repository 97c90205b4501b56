import { createInterface } from 'node:readline/promises'
import { Writable } from 'node:stream'
import { Exit, exitCode, UsageError } from './failure.ts'
import { sanitize } from './output/sanitize.ts'
import type { Terminal } from './terminal.ts'

export const yesOption = ['-y, --yes', 'Do not ask for confirmation'] as const

/** Reads the first line of stdin. Throws UsageError if stdin is empty. */
export const readLine = async (terminal: Terminal): Promise<string> => (await readLines(terminal, 1))[0]

/** Reads the first `count` lines of stdin. Throws UsageError if there are fewer. */
export async function readLines<N extends 1 | 2>(
  terminal: Terminal,
  count: N,
): Promise<N extends 1 ? [string] : [string, string]> {
  const lines = createInterface({ input: terminal.stdin, terminal: false })
  const read: string[] = []
  for await (const line of lines) {
    if (read.push(line) < count) continue
    lines.close()
    return read as N extends 1 ? [string] : [string, string]
  }
  throw new UsageError(
    read.length === 0 ? 'No input on stdin.' : `Expected ${count} lines on stdin, but got 1.`,
  )
}

export async function confirm(terminal: Terminal, question: string): Promise<boolean> {
  return /^y(es)?$/i.test(await ask(terminal, `${question} [y/N] `, false))
}

/** Asks for confirmation unless `yes` is set. Throws UsageError without a terminal, and Exit if the user declines. */
export async function requireConfirmation(
  terminal: Terminal,
  verb: string,
  { yes, question }: { yes: boolean | undefined; question: () => Promise<boolean> },
): Promise<void> {
  if (yes) return
  if (!terminal.interactive) throw confirmationRequired(verb)
  if (!(await question())) throw new Exit(exitCode.failure, 'Nothing was changed.')
}

/** Asks for confirmation only on a terminal, so scripts need no --yes. Throws Exit if the user declines. */
export async function confirmIfInteractive(
  terminal: Terminal,
  question: string,
  yes: boolean | undefined,
): Promise<void> {
  if (yes || !terminal.interactive || (await confirm(terminal, question))) return
  throw new Exit(exitCode.failure, 'Nothing was changed.')
}

/** Returns the error for a command that needs confirmation but has no terminal. */
export const confirmationRequired = (verb: string): UsageError =>
  new UsageError(`${verb} requires confirmation, but there is no terminal.`, 'Use --yes to confirm.')

/** Prompts, and returns whether the user typed exactly `expected`. */
export const confirmByTyping = async (
  terminal: Terminal,
  question: string,
  expected: string,
): Promise<boolean> => (await ask(terminal, `${question} `, false)).trim() === expected

export const askText = async (terminal: Terminal, question: string): Promise<string> =>
  (await ask(terminal, question, false)).trim()

export const askPassword = (terminal: Terminal, question: string): Promise<string> =>
  ask(terminal, question, true)

/** Reads a password from stdin if --password-stdin is given, or prompts for it. Throws UsageError without a terminal. */
export async function readPassword(terminal: Terminal, question: string, fromStdin = false): Promise<string> {
  if (fromStdin) return readLine(terminal)
  if (terminal.interactive) return askPassword(terminal, question)
  throw new UsageError('Cannot prompt for a password without a terminal.', 'Use --password-stdin.')
}

/** Prompts on stderr, because stdout is for data. A secret is not echoed. */
async function ask(terminal: Terminal, question: string, secret: boolean): Promise<string> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() })
  const output = secret ? nowhere : (terminal.screen ?? nowhere)
  const lines = createInterface({ input: terminal.stdin, output, terminal: true })
  // Print the prompt only after echo is off, so that a fast reply is not shown. readline does not print it here.
  if (output === nowhere) terminal.err(question)
  const { promise: interrupted, reject } = Promise.withResolvers<never>()
  const leave = () => {
    if (!secret) terminal.err('\n')
    reject(new Exit(exitCode.interrupted))
  }
  // Ctrl-C, or Ctrl-D, which closes the input.
  lines.once('SIGINT', leave).once('close', leave)
  try {
    return await Promise.race([lines.question(sanitize(question)), interrupted])
  } finally {
    // readline's own listener must stay. Without it, this prompt would echo the input of later ones.
    lines.off('close', leave).close()
    terminal.stdin.pause()
    if (secret) terminal.err('\n')
  }
}
